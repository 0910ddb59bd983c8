import { expect, test } from "vitest";
import { releaseStack } from "../../../../src/agent/operations/release/stack.ts";
import { InputSources } from "../../../../src/agent/source/input-sources.ts";
import { openSecretReader } from "../../../../src/agent/source/secret-reader.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";
import { largeFiles, openStore } from "../../../support/agent/revision-store.ts";
import { stackToRelease } from "../../../support/agent/stack-to-release.ts";

const RESERVED = "the name is reserved for the agent";

test.each([
  ["agents", "lockstep-shop.revisions", RESERVED],
  ["agents", "lockstep-shop.edits", RESERVED],
  ["agents", "lockstep-not-yet-declared.revisions.0123456789abcdef", RESERVED],
  ["agents", "lockstep-shop.revisionsx", undefined],
  ["shop", "lockstep-shop.revisions", undefined],
])(
  "a read or write of the Secret %s/%s by an unrestricted stack: %s",
  (namespace, name, denial) => {
    const { policy } = openFakeStack().reconciler.setup;
    const id = { group: "", kind: "Secret", namespace, name };

    expect([policy.denyRead(id), policy.denyWrite(id)]).toEqual([denial, denial]);
  },
);

test("stored revisions cannot be read as variables or credentials", async () => {
  const first = openStore();
  await first.save(await first.render(largeFiles(1)));
  const ref = { namespace: "agents", name: "lockstep-shop.revisions" };
  const from = JSON.stringify([{ kind: "Secret", ...ref }]);
  const { reconciler } = openFakeStack({
    reuseFrom: first,
    config: [`substitute: { from: ${from} }`],
  });

  const inputs = await new InputSources(
    reconciler.setup.config,
    reconciler.setup.ports.cluster,
  ).read();
  const readSecret = openSecretReader(async () => first.cluster);

  expect(JSON.stringify(inputs.variables)).toContain(RESERVED);
  await expect(readSecret({ key: "source.secretRef", ref })).rejects.toThrow(
    "belongs to the agent",
  );
});

test("a release deletes the stack's revisions, even if their key is lost", async () => {
  const stack = openStore();
  await stack.save(await stack.render(largeFiles(12)));
  await stack.reconciler.pass();
  stack.cluster.remove("Secret/agents/lockstep-digest-keys");
  expect(stack.secretKeys().length).toBeGreaterThan(1);

  await releaseStack(stackToRelease({ ...stack, lease: { remove: async () => undefined } }), {
    isDryRun: false,
    beforeEachWrite: async () => undefined,
  });

  expect(stack.secretKeys()).toEqual([]);
});
