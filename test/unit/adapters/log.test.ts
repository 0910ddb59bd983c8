import * as fc from "fast-check";
import { describe, expect, test } from "vitest";
import { createLog } from "../../../src/adapters/log/log.ts";
import { KnownCredentials } from "../../../src/core/model/masking/known-credentials.ts";
import type { LogOptions, LogPort } from "../../../src/ports/log-port.ts";

function openLog(options: Partial<LogOptions> = {}): {
  readonly log: LogPort;
  readonly credentials: KnownCredentials;
  readonly lines: string[];
} {
  const lines: string[] = [];
  const credentials = new KnownCredentials();
  const log = createLog(
    { level: "info", format: "text", write: (line) => lines.push(line), ...options },
    credentials,
  );
  return { log, credentials, lines };
}

/** The line without its time. */
function withoutTime(line: string | undefined): string {
  return (line ?? "").replace(/^\d\d:\d\d:\d\d /, "").trimEnd();
}

test("JSON lines have the level, the time, the fields and the message", () => {
  const { log, lines } = openLog({ format: "json" });
  log.warn("The remote is down.", { stack: "shop", tries: 3, ids: ["a", "b"] });
  expect(lines.map((line) => JSON.parse(line) as unknown)).toEqual([
    {
      level: "warn",
      time: expect.stringMatching(/^\d{4}-\d\d-\d\dT[\d:.]+Z$/) as unknown,
      stack: "shop",
      tries: 3,
      ids: ["a", "b"],
      msg: "The remote is down.",
    },
  ]);
  expect(lines[0]).toMatch(/\n$/);
});

test("text lines have the time, level, message and key=value fields", () => {
  const { log, lines } = openLog();
  log.info("Pass ended.", { stack: "shop", writes: 2, reason: "a b", ids: ["a", "b"], ok: true });
  expect(lines.map(withoutTime)).toEqual([
    'info  shop: Pass ended. writes=2 reason="a b" ids=a,b ok=true',
  ]);
  expect(lines[0]).toMatch(/^\d\d:\d\d:\d\d info/);
});

test.each([
  ["debug", "debug info warn error"],
  ["info", "info warn error"],
  ["warn", "warn error"],
  ["error", "error"],
] as const)("level %s shows %s", (level, loggedLevels) => {
  for (const format of ["json", "text"] as const) {
    const { log, lines } = openLog({ level, format });
    log.debug("debug");
    log.info("info");
    log.warn("warn");
    log.error("error");
    expect(lines.map((line) => /(debug|info|warn|error)"?\}?\n$/.exec(line)?.[1]).join(" ")).toBe(
      loggedLevels,
    );
  }
});

test("logged text cannot start a new line or move the cursor", () => {
  const { log, lines } = openLog();
  log.info("a\nb\u001B[2J", { x: "\u202E\r" });
  expect(lines.map(withoutTime)).toEqual(['info  a\\nb\\u001b[2J x="\\u202e\\r"']);
});

describe("masking", () => {
  test("masks text that looks like credentials, even if no secret was registered", () => {
    const { log, lines } = openLog();
    log.error("Cannot fetch https://bot:hunter2@host/a", {
      header: "Bearer hunter2",
      urls: ["https://hunter2@host"],
    });
    expect(lines.map(withoutTime)).toEqual([
      'error Cannot fetch https://(credentials)@host/a header="Bearer (credentials)" urls=https://(credentials)@host',
    ]);
  });

  test("masks registered secrets in every encoding", () => {
    const { log, credentials, lines } = openLog();
    credentials.add(["  hunter/2\n", "hunter/2longer"]);
    log.info('hunter/2 hunter%2F2 aHVudGVyLzI= hunter/2longer {"a":"hunter/2"}');
    expect(lines.map(withoutTime)).toEqual([
      'info  (secret) (secret) (secret) (secret) {"a":"(secret)"}',
    ]);
  });

  test("does not mask a value of three characters", () => {
    const { log, credentials, lines } = openLog();
    credentials.add(["", "abc"]);
    log.info("abc");
    expect(lines.map(withoutTime)).toEqual(["info  abc"]);
  });

  test("masks any secret in messages and fields, in both formats", async () => {
    // The delimiter `Q~` cannot occur in a log line by chance.
    const secret = fc.string({ unit: "grapheme", maxLength: 30 }).map((text) => `Q~Q~${text}~Q~Q`);
    await fc.assert(
      fc.property(secret, fc.constantFrom("json", "text"), (value, format) => {
        const { log, credentials, lines } = openLog({ format });
        credentials.add([value]);
        log.info(`<${value}>`, { x: value, y: [value], z: JSON.stringify({ value }) });
        expect(lines.join("")).not.toContain("Q~");
      }),
      { numRuns: 300 },
    );
  });
});
