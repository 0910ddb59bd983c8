import { expect, test, vi } from "vitest";
import { EarlierManifests } from "../../../../src/agent/source/earlier-manifests.ts";
import { SourceError, UnfetchedFileError } from "../../../../src/core/model/base/errors.ts";
import { openFakeStack } from "../../../support/agent/fake-stack.ts";

async function readOne({ setup, source }, commit, readManifests) {
  const store = { findManifests: async () => new Map() };
  const reader = new EarlierManifests(setup, {
    store,
    inputs: source.inputs,
    readManifests,
    state: { rollouts: [] },
  });
  return (await reader.read(commit, new Map([["ConfigMap/shop/a", undefined]]))).get(
    "ConfigMap/shop/a",
  );
}

test.each([
  { what: "from before the stack's folder moved", isInGit: true, warnings: 0 },
  { what: "of a repository that is gone", isInGit: false, warnings: 1 },
])(
  "the manifests of a commit $what count as lost, with $warnings warnings",
  async ({ isInGit, warnings }) => {
    const fake = openFakeStack();
    const { setup } = fake.reconciler;
    const commit = isInGit ? fake.source.commit({}) : "a".repeat(40);
    vi.spyOn(setup.ports.source, "readTree").mockRejectedValue(
      new SourceError("not-found", "no folder"),
    );

    expect(await readOne(fake.reconciler, commit, async () => [])).toBe("lost");
    expect(fake.warnings).toHaveLength(warnings);
  },
);

test.each(["fetch", "render"])(
  "a commit counts as unreachable, not as lost, if a full disk prevents its %s",
  async (step) => {
    const fake = openFakeStack();
    const { setup } = fake.reconciler;
    const commit = fake.source.commit({});
    const fail = vi
      .fn<() => Promise<never>>()
      .mockRejectedValue(new SourceError("no-work-folder", "the disk is full"));
    if (step === "fetch") vi.spyOn(setup.ports.source, "readTree").mockImplementation(fail);

    expect(await readOne(fake.reconciler, commit, fail)).toBe("unreachable");
  },
);

test.each([
  ["a file of the stack's repository", "unreachable", UnfetchedFileError],
  ["a registry", "lost", SourceError],
])("a commit whose render cannot fetch %s counts as %s", async (_, result, Type) => {
  const fake = openFakeStack();
  const fail = vi.fn<() => Promise<never>>().mockRejectedValue(new Type("unreachable", "HTTP 503"));

  expect(await readOne(fake.reconciler, fake.source.commit({}), fail)).toBe(result);
});

test("the secret values of a stored manifest are masked, as after a render", async () => {
  const { setup, source } = openFakeStack().reconciler;
  const manifest = { rendering: { decrypted: { secrets: ["an-old-password"] } } };
  const store = { findManifests: async () => new Map([["Secret/shop/a", manifest]]) };
  const reader = new EarlierManifests(setup, { store, inputs: source.inputs });
  await reader.read("a".repeat(40), new Map([["Secret/shop/a", undefined]]));
  expect(source.inputs.secrets.mask("it was an-old-password")).not.toContain("an-old-password");
});
