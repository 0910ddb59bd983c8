import type { ServerResponse } from "node:http";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { makeServedFixture, type ServedFixture } from "../../support/git/git-fixture.ts";
import { instantClock, reportChange } from "../../support/git/report-branch.ts";

const REF = "refs/heads/lockstep/demo/shop";

/** Encodes a pkt-line of the Git protocol. */
function pktLine(text: string | Buffer): Buffer {
  const data = Buffer.from(text);
  return Buffer.concat([Buffer.from((data.length + 4).toString(16).padStart(4, "0")), data]);
}

// A sideband packet. Band 1 carries data, 2 progress messages, and 3 a fatal error.
function sideband(band: number, data: string | Buffer): Buffer {
  return pktLine(Buffer.concat([Buffer.from([band]), Buffer.from(data)]));
}

// The server's status after a push. An `ng <ref> <reason>` line rejects a ref.
function encodePushStatus(...lines: readonly string[]): Buffer {
  return Buffer.concat([...lines.map((each) => pktLine(`${each}\n`)), Buffer.from("0000")]);
}

const FLUSH_PACKET = Buffer.from("0000");

describe("a server's response to a push", () => {
  let fixture: ServedFixture;
  beforeAll(async () => {
    fixture = await makeServedFixture({ token: "t0ken-of-a-push" });
  });
  afterAll(async () => {
    await fixture.close();
  });

  /**
   * Pushes a report, and returns the commit or the error. `get` replaces the server's ref
   * advertisement, and `post` replaces its response to the push.
   */
  async function push(responses: { get?: Buffer; post?: Buffer }): Promise<unknown> {
    const { url } = await fixture.makeRepository();
    const reportBranch = fixture.openReportBranch(url, {
      clock: instantClock,
      token: "t0ken-of-a-push",
    });
    fixture.server.intercept = (request, response) => {
      if (request.url?.includes("git-receive-pack") !== true) return false;
      const body = request.method === "POST" ? responses.post : responses.get;
      return body === undefined ? false : respond(response, body);
    };
    try {
      return await reportBranch.commit(reportChange("1")).catch((error: unknown) => error);
    } finally {
      fixture.server.intercept = () => false;
    }
  }

  test.each<[string, Buffer, string]>([
    [
      "a branch protection rule",
      encodePushStatus("unpack ok", `ng ${REF} protected branch`),
      "protected branch",
    ],
    ["a rejected pack", encodePushStatus("unpack index-pack failed"), "index-pack failed"],
    [
      "a push status that omits the pushed branch",
      encodePushStatus("unpack ok"),
      "rejected the push",
    ],
  ])("%s: push-refused, with the server's message", async (_, pushStatus, expectedText) => {
    const bands = Buffer.concat([sideband(1, pushStatus), FLUSH_PACKET]);
    expect(await push({ post: bands })).toMatchObject({
      code: "push-refused",
      message: expect.stringContaining(expectedText) as unknown,
    });
  });

  test("the output of its hooks is quoted, without the token", async () => {
    const post = Buffer.concat([
      sideband(2, "GH006: ask t0ken-of-a-push "),
      sideband(2, "for help\n"),
      sideband(1, encodePushStatus("unpack ok", `ng ${REF} pre-receive hook declined`)),
      FLUSH_PACKET,
    ]);
    const failure = await push({ post });
    expect(failure).toMatchObject({
      message: expect.stringContaining("hook declined GH006: ask") as unknown,
    });
    expect(String(failure)).not.toContain("t0ken-of-a-push");
  });

  test("a fatal error on the error sideband is push-refused", async () => {
    const post = Buffer.concat([sideband(3, "out of disk"), FLUSH_PACKET]);
    expect(await push({ post })).toMatchObject({
      code: "push-refused",
      message: expect.stringContaining("out of disk") as unknown,
    });
  });

  test.each<[string, { get?: Buffer; post?: Buffer }]>([
    ["an HTML page instead of the refs", { get: Buffer.from("<html>sign in</html>") }],
    ["an empty response instead of the refs", { get: Buffer.alloc(0) }],
    ["an HTML page instead of the push status", { post: Buffer.from("<html>sign in</html>") }],
    ["a truncated push status", { post: Buffer.from("00ff\u0001000eunp") }],
  ])("%s: unreachable", async (_, responses) => {
    expect(await push(responses)).toMatchObject({ code: "unreachable" });
  });
});

function respond(response: ServerResponse, body: Buffer): true {
  response.writeHead(200, { "content-type": "application/octet-stream" }).end(body);
  return true;
}
