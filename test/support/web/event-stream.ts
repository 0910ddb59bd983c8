import { type ClientRequest, request } from "node:http";

/** One server-sent event. */
interface ReceivedEvent {
  readonly id: string;
  readonly event: string;
  readonly data: string;
}

export interface EventStream {
  readonly status: number;
  readonly headers: Readonly<Record<string, string | readonly string[] | undefined>>;
  readonly events: readonly ReceivedEvent[];
  /** Whether the stream has closed. */
  readonly isClosed: () => boolean;
  /** Whether the response was complete, rather than cut off. */
  readonly isComplete: () => boolean;
  close(): void;
}

/** Opens a stream of server-sent events on this machine. */
export async function openEventStream(
  port: number,
  path: string,
  headers: Readonly<Record<string, string>> = {},
): Promise<EventStream> {
  return new Promise((resolve, reject) => {
    const events: ReceivedEvent[] = [];
    let unparsedText = "";
    let isClosed = false;
    const clientRequest: ClientRequest = request(
      { host: "127.0.0.1", port, path, agent: false, headers },
      (response) => {
        response.setEncoding("utf8");
        response.on("data", (chunk: string) => {
          unparsedText += chunk;
          const blocks = unparsedText.split("\n\n");
          unparsedText = blocks.pop() ?? "";
          events.push(...blocks.flatMap(parseEvent));
        });
        response.on("error", () => undefined);
        response.on("close", () => {
          isClosed = true;
        });
        resolve({
          status: response.statusCode ?? 0,
          headers: response.headers,
          events,
          isClosed: () => isClosed,
          isComplete: () => response.complete,
          close() {
            clientRequest.destroy();
          },
        });
      },
    );
    clientRequest.on("error", reject);
    clientRequest.end();
  });
}

function parseEvent(block: string): readonly ReceivedEvent[] {
  const fields = new Map(
    block.split("\n").map((line) => {
      const colon = line.indexOf(": ");
      return [line.slice(0, colon), line.slice(colon + 2)] as const;
    }),
  );
  const event = fields.get("event");
  if (event === undefined) return [];
  return [{ event, id: fields.get("id") ?? "", data: fields.get("data") ?? "" }];
}
