import { expect, test } from "vitest";
import { checkSecrets } from "../../soak/judge/checks/secrets.ts";
import { outputOfRequest } from "../../soak/judge/evidence/outputs.ts";
import { hasFailed } from "../../soak/judge/verdict.ts";
import {
  configMap,
  messagesOf,
  OTHER,
  RecordingBuilder,
  secret,
  withMetadata,
} from "../../support/soak/recording-builder.ts";

const PASSWORD = "Xq7/vT2 mK9+wZ4bN";
const LOGIN = secret("login", PASSWORD);

async function judgeLog(text: string, recording = new RecordingBuilder().write(1, LOGIN)) {
  const source = { object: "log", atMs: 0, agent: undefined, auditId: undefined };
  return checkSecrets(recording.end(), [{ ...source, kind: "log lines", text }]);
}

test.each([
  ["as text", `password=${PASSWORD};`],
  ["URL-encoded", `https://x:${encodeURIComponent(PASSWORD)}@host`],
  ["in hexadecimal", Buffer.from(PASSWORD).toString("hex")],
  // The prefixes cover all three byte alignments of base64.
  ...["", "x", "x:"].map((prefix) => ["in base64", btoa(`${prefix}${PASSWORD}!`)]),
])("a value of a Secret is found %s", async (encoding, text) => {
  expect(messagesOf(await judgeLog(text))).toEqual([
    `log: contains password of Secret shop/login ${encoding}`,
  ]);
});

test("a secret value that is listed in the run's journal is found, although no Secret has it", async () => {
  const recording = new RecordingBuilder();
  recording.entries.push({ type: "secret", name: "the token", value: PASSWORD });
  expect(messagesOf(await judgeLog(PASSWORD, recording))).toEqual([
    "log: contains the token as text",
  ]);
});

test("the name of a Secret's own namespace is no secret, but its other values are", async () => {
  const namespace = "lockstep-system";
  const token = { ...LOGIN, data: { namespace: btoa(namespace), token: btoa(PASSWORD) } };
  const recording = new RecordingBuilder().write(1, token, { namespace });
  expect(messagesOf(await judgeLog(`${namespace} ${PASSWORD}`, recording))).toEqual([
    "log: contains token of Secret lockstep-system/login as text",
  ]);
});

test("a similar text is not a leak, but the check still fails if only logs were searched", async () => {
  const verdict = await judgeLog(`Y${PASSWORD.slice(1)}`);
  expect([verdict.violations, hasFailed(verdict)]).toEqual([[], true]);
});

// Columns: title, the written object, the options of the request (`OTHER` if the agent did not send
// it), and the number of violations.
test.each([
  ["the data of a Secret", LOGIN, {}, 0],
  ["a ConfigMap of a user", configMap("x", { PASSWORD }), OTHER, 0],
  ["an annotation of a Secret", withMetadata(LOGIN, { annotations: { PASSWORD } }), {}, 1],
  ["a state ConfigMap", configMap("lockstep-shop", { PASSWORD }), { namespace: "agents" }, 1],
  ["an Event", { kind: "Event", metadata: { name: "e" }, note: PASSWORD }, {}, 1],
])("whether a password in %s is a leak", async (_, object, request, count) => {
  const recording = new RecordingBuilder().write(1, LOGIN).write(2, object, request);
  const evidence = recording.end();
  const outputs = recording.events.flatMap((each) => outputOfRequest(each, evidence.journal) ?? []);
  expect((await checkSecrets(evidence, outputs)).violations).toHaveLength(count);
});
