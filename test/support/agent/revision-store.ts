import { createHash } from "node:crypto";
import type { StoredRevision } from "../../../src/agent/revisions/restoration.ts";
import type { RevisionUse } from "../../../src/agent/revisions/retention.ts";
import { RevisionStore } from "../../../src/agent/revisions/store.ts";
import { StackRenderer, toRenderable } from "../../../src/agent/source/stack-renderer.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { configMapText, type FakeStack, openFakeStack } from "./fake-stack.ts";

type Revision = StoredRevision<JsonObject>;

export interface StoreFixture extends FakeStack {
  readonly store: RevisionStore<JsonObject>;
  /** Commits and renders these files. */
  render(files: Readonly<Record<string, string>>): Promise<Revision>;
  /** Saves a revision whose objects were all applied at the commit `first`, unless `use` says otherwise. */
  save(revision: Revision, use?: Partial<RevisionUse>): Promise<void>;
  loadAll(): Promise<readonly (Revision | undefined)[]>;
  /** The keys of the index and its parts. */
  secretKeys(): readonly string[];
}

/** The store of the stack `shop`, with in-memory ports. `reuseFrom` models a restart. */
export function openStore(options: Parameters<typeof openFakeStack>[0] = {}): StoreFixture {
  const stack = openFakeStack(options);
  const { setup } = stack.reconciler;
  const store = new RevisionStore<JsonObject>(setup);
  const renderer = new StackRenderer(toRenderable(setup), { kind: "live" });
  return {
    ...stack,
    store,
    async render(files) {
      const commit = stack.source.commit(files);
      const result = await renderer.render(commit);
      if (!result.ok) throw new Error(JSON.stringify(result.problems));
      return {
        commit,
        checkout: { ...result.value, message: "change" },
        inputs: { values: { replicas: 2 } },
        inputsId: undefined,
        secrets: ["hunter2-hunter2"],
        renderDigest: `digest of ${commit}`,
        location: { namespace: "shop", path: "." },
        content: "content",
      };
    },
    save: async (revision, use) =>
      store.save(revision, { appliedAt: () => "first", held: [], targets: [], ...use }),
    loadAll: async () =>
      Promise.all((await store.list()).map(async (each) => store.load(each, renderer.options))),
    secretKeys: () => [...stack.cluster.objects.keys()].filter((key) => key.includes(".revisions")),
  };
}

/** Files with one ConfigMap each, which compresses to about 20 kB. */
export function largeFiles(count: number, version = "1"): Record<string, string> {
  return Object.fromEntries(
    Array.from({ length: count }, (_, index) => {
      const hash = createHash("shake256", { outputLength: 20_000 }).update(`${version} ${index}`);
      return [`${index}.yaml`, configMapText(`c${index}`, hash.digest("hex"))];
    }),
  );
}
