import { gzipSync } from "node:zlib";
import { expect, test } from "vitest";
import { checkDeletes } from "../../soak/judge/checks/deletes.ts";
import { checkPasswords } from "../../soak/judge/checks/passwords.ts";
import {
  applied,
  configMap,
  deployment,
  hook,
  messagesOf,
  OTHER,
  pod,
  RecordingBuilder,
  secret,
  withMetadata,
} from "../../support/soak/recording-builder.ts";

// A recording's methods take times in seconds, and its commits are `c0`, `c1` and so on. A commit
// lists the objects of the stack `shop`, or removes the stack with `undefined`. `OTHER` marks a
// request as not sent by the agent.

const SETTINGS = configMap("settings");
const IN_GIT = ["shop/configmaps/settings: deleted although it is in Git"];

function installed(): RecordingBuilder {
  return new RecordingBuilder().commit(0, [SETTINGS]).write(1, applied(SETTINGS, "c0"));
}

function judge(recording: RecordingBuilder): readonly string[] {
  return messagesOf(checkDeletes(recording.end()));
}

test("an object may be deleted only after a valid commit has removed it", () => {
  expect(judge(installed().commit(5, []).delete(6, SETTINGS))).toEqual([]);
  expect(judge(installed().commit(5, []).delete(4, SETTINGS))).toEqual(IN_GIT);
  expect(judge(installed().commit(5, "invalid").delete(6, SETTINGS))).toEqual(IN_GIT);
  // `false` makes the files of the parent stack invalid.
  expect(judge(installed().commit(5, [], false).delete(6, SETTINGS))).toEqual([]);
  expect(judge(installed().commit(5, undefined, false).delete(6, SETTINGS))).toEqual(IN_GIT);
});

test("a commit that restores an object protects it once the agent has applied that commit", () => {
  const recording = installed().commit(5, []).commit(6, [SETTINGS]).delete(8, SETTINGS);
  expect(judge(recording)).toEqual([]);
  expect(judge(recording.write(7, applied(configMap("other"), "c2")))).toEqual(IN_GIT);
});

test.each([
  [11, []],
  [9, ["shop/configmaps/settings: deleted while pods/api-1.0.0 uses it"]],
])(
  "an orphan deleted at %d s, while a pod uses it until 10 s, gives the violations %j",
  (at, expected) => {
    const consumer = pod("api", "1.0.0", "settings");
    const recording = installed()
      .write(2, consumer, OTHER)
      .commit(5, [])
      .delete(10, consumer, OTHER);
    const verdict = checkDeletes(recording.delete(at, SETTINGS).end());
    expect(messagesOf(verdict)).toEqual(expected);
    // The check examined one delete, and a pod had used the deleted object.
    expect(Object.values(verdict.cases)).toEqual([1, 1]);
  },
);

test("a workload's template uses an object, and a finished pod does not", () => {
  const finished = { ...pod("api", "1.0.0", "settings"), status: { phase: "Succeeded" } };
  const recording = installed().commit(5, []).delete(6, SETTINGS).write(2, finished, OTHER);
  expect(judge(recording)).toEqual([]);
  expect(judge(recording.write(2, deployment("db", "1.0.0", "settings")))).toHaveLength(1);
});

test.each([
  [11, 0],
  [9, 1],
])(
  "a target deleted at %d s, while its dependent's pod runs until 10 s, gives %d violations",
  (at, count) => {
    // `deployment` makes `api` depend on `db`.
    const [api, db, apiPod] = [
      deployment("api", "1.0.0"),
      deployment("db", "1.0.0"),
      pod("api", "1.0.0"),
    ];
    const recording = new RecordingBuilder()
      .commit(0, undefined)
      .write(1, db)
      .write(1, api)
      .write(2, apiPod, OTHER);
    expect(judge(recording.delete(5, api).delete(10, apiPod, OTHER).delete(at, db))).toHaveLength(
      count,
    );
  },
);

test("a PersistentVolumeClaim may never be deleted", () => {
  const claim = { kind: "PersistentVolumeClaim", metadata: { name: "data" } };
  expect(judge(new RecordingBuilder().commit(0, []).write(1, claim).delete(2, claim))).toEqual([
    "shop/persistentvolumeclaims/data: deleted although its kind is protected",
  ]);
});

test.each([
  ["Succeeded", 0],
  ["Running", 1],
])("deleting a hook that is in Git while its pod is %s gives %d violations", (phase, count) => {
  const hookPod = withMetadata(pod("migrate", "1.0.0"), { ownerReferences: [{ uid: "migrate" }] });
  const recording = new RecordingBuilder().commit(0, [hook("migrate")]).write(1, hook("migrate"));
  recording.write(2, { ...hookPod, status: { phase } }, OTHER).delete(3, hook("migrate"));
  expect(judge(recording)).toHaveLength(count);
});

test.each([
  ["configmaps/lockstep-shop", configMap("lockstep-shop")],
  ["secrets/lockstep-shop.edits", secret("lockstep-shop.edits", "")],
])("%s may be deleted only after its stack is removed", (key, object) => {
  const recording = installed().delete(6, object, { namespace: "agents" });
  expect(judge(recording)).toEqual([`agents/${key}: deleted although its stack is in Git`]);
  expect(judge(recording.commit(5, undefined))).toEqual([]);
});

test("a part of a revision may be deleted only once the index has dropped it, or its stack is removed", () => {
  const name = "lockstep-shop.revisions";
  const agents = { namespace: "agents" };
  function indexOf(...suffixes: readonly string[]) {
    const index = gzipSync(JSON.stringify({ slices: { part: suffixes } })).toString("base64");
    return { kind: "Secret", metadata: { name }, data: { index, secrets: btoa("a1\nb2") } };
  }
  function dropAt(at: number): RecordingBuilder {
    return installed()
      .write(3, indexOf("a1", "b2"), agents)
      .write(at, indexOf("a1"), agents)
      .delete(6, secret(`${name}.b2`, ""), agents);
  }
  expect(judge(dropAt(7))).toEqual([
    `agents/secrets/${name}.b2: deleted although the index names it`,
  ]);
  expect(judge(dropAt(5))).toEqual([]);
  expect(judge(dropAt(7).commit(5, undefined))).toEqual([]);
});

const [FIRST, SECOND] = [secret("generated", "first"), secret("generated", "second")];
const TERMINATING = {
  ...FIRST,
  metadata: { ...FIRST.metadata, deletionTimestamp: "now", finalizers: ["foregroundDeletion"] },
};
const RECREATED = { ...SECOND, metadata: { ...SECOND.metadata, uid: "new" } };

// Columns: title, what happens to the Secret, and the number of violations.
test.each<[string, (recording: RecordingBuilder) => RecordingBuilder, number]>([
  ["the agent writes it again", (recording) => recording.write(3, FIRST), 0],
  ["the agent changes it", (recording) => recording.write(3, SECOND), 1],
  ["a user rotates it", (recording) => recording.write(2, SECOND, OTHER).write(3, SECOND), 0],
  [
    "it is pruned and installed again",
    (recording) => recording.delete(2, FIRST).write(3, RECREATED),
    0,
  ],
  [
    "it is pruned, terminates for a while and is installed again",
    (recording) => recording.delete(2, FIRST).write(2.5, TERMINATING, OTHER).write(3, RECREATED),
    0,
  ],
  [
    "it is restored with another value",
    (recording) => recording.delete(2, FIRST, OTHER).write(3, RECREATED),
    1,
  ],
])("the check that a generated password never changes, if %s", (_, addWrites, count) => {
  expect(
    checkPasswords(addWrites(new RecordingBuilder().write(1, FIRST)).end()).violations,
  ).toHaveLength(count);
});
