import { describe, expect, test } from "vitest";
import { contentKeys } from "../../../../src/adapters/digest/digests.ts";
import { ClusterError, SourceError } from "../../../../src/core/model/base/errors.ts";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { objectKey } from "../../../../src/core/model/object/object-id.ts";
import { configMapText } from "../../../support/agent/fake-stack.ts";
import { largeFiles, openStore, type StoreFixture } from "../../../support/agent/revision-store.ts";

const INDEX = "Secret/agents/lockstep-shop.revisions";
const KEYS = "Secret/agents/lockstep-digest-keys";
const A = objectKey({ group: "", kind: "ConfigMap", namespace: "shop", name: "a" });

function small(value: string): Record<string, string> {
  return { "a.yaml": configMapText("a", value), "b.yaml": configMapText("b", "1") };
}

function secretOf({ cluster }: StoreFixture, key: string): JsonObject {
  return new Map<string, JsonObject>(cluster.objects).get(key) ?? {};
}

function setData(stack: StoreFixture, key: string, data: JsonObject): void {
  const secret = secretOf(stack, key);
  stack.cluster.put({ ...secret, data: { ...objectAt(secret, "data"), ...data } });
}

function partKey(stack: StoreFixture, index: number): string {
  return stack.secretKeys().filter((key) => key !== INDEX)[index] ?? "";
}

function writesOf({ cluster }: StoreFixture): readonly string[] {
  return cluster.requests.filter((line) => /^(?:create|apply|patch|delete) /.test(line));
}

async function commitsOf({ store }: StoreFixture): Promise<readonly string[]> {
  return (await store.list()).map(({ commit }) => commit);
}

describe("a saved revision", () => {
  test.each([
    ["small", small("1"), 1],
    ["large", largeFiles(12), 4],
  ])("of a %s stack loads after a restart without Git", async (_, files, secretCount) => {
    const first = openStore();
    const revision = await first.render(files);
    await first.save(revision);
    first.source.error = new SourceError("unreachable", "Git is down");

    expect(await openStore({ reuseFrom: first }).loadAll()).toEqual([revision]);
    expect(first.secretKeys()).toHaveLength(secretCount);
  });

  test("keeps its dependencies and its declarations, also those that do not parse", async () => {
    const config = ["children: { from: [lockstep] }"];
    const first = openStore({ config });
    const header = "apiVersion: lockstep.dev/v1\nkind: Stack\n";
    const revision = await first.render({
      "a.yaml": configMapText("a", "1", "{ lockstep.dev/after: ConfigMap/shop/b }"),
      "b.yaml": configMapText("b", "1"),
      "web.yaml": `${header}metadata: { name: web }\nspec: { source: { url: https://git.example/web } }\n`,
      "mail.yaml": `${header}metadata: { name: mail\n`,
    });
    await first.save(revision);

    const [loaded] = await openStore({ reuseFrom: first, config }).loadAll();

    expect(loaded).toEqual(revision);
    expect(loaded?.checkout.desired.graph.edges).toHaveLength(1);
    expect(loaded?.checkout.declarations?.unparsed?.[0]?.words).toContain("mail");
  });

  test("is saved again without a request, and after a restart without a write", async () => {
    const first = openStore();
    const revision = await first.render(largeFiles(12));
    await first.save(revision);
    first.cluster.requests.length = 0;

    await first.save(revision);
    expect(first.cluster.requests).toEqual([]);

    const second = openStore({ reuseFrom: first });
    await second.save(await second.render(largeFiles(12)));
    await second.save((await second.loadAll())[0] ?? revision);
    expect(writesOf(second)).toEqual([]);
  });

  test("shares its parts with the next, so that a commit of one file writes one part", async () => {
    const stack = openStore();
    const before = await stack.render(largeFiles(24));
    await stack.save(before);
    stack.cluster.requests.length = 0;

    const after = await stack.render({ ...largeFiles(24), "0.yaml": configMapText("c0", "new") });
    await stack.save(after, { targets: [before] });

    expect(writesOf(stack).filter((line) => line !== `patch ${INDEX}`).length).toBeLessThan(2);
    expect(await openStore({ reuseFrom: stack }).loadAll()).toEqual([after, before]);
  });

  test("with an object that exceeds one Secret is sliced", async () => {
    const stack = openStore();
    const value = Object.values(largeFiles(45)).join("").replaceAll(/\W/g, "");
    const revision = await stack.render({ "a.yaml": configMapText("a", value) });
    await stack.save(revision);

    const sizes = stack.secretKeys().map((key) => textAt(secretOf(stack, key), "data", "part"));
    expect(Math.max(...sizes.map((each) => Buffer.byteLength(each ?? "", "base64")))).toBe(800_000);
    expect(await openStore({ reuseFrom: stack }).loadAll()).toEqual([revision]);
  });

  test("is found by a renamed stack, which copies it and deletes the original", async () => {
    const before = openStore();
    const older = await before.render(largeFiles(12));
    await before.save(older);
    const options = { reuseFrom: before, name: "store", config: ["renamedFrom: [shop]"] };
    const renamed = openStore(options);
    expect(await renamed.loadAll()).toEqual([older]);

    const newer = await renamed.render(small("1"));
    await renamed.save(newer, { targets: [older] });

    expect(await openStore(options).loadAll()).toEqual([newer, older]);
    expect(renamed.secretKeys().filter((key) => key.startsWith(INDEX))).toEqual([]);
  });
});

describe("an earlier revision", () => {
  test("is kept while it is a target or a held object runs it", async () => {
    const stack = openStore();
    const [one, two, three] = [
      await stack.render(small("1")),
      await stack.render(small("2")),
      await stack.render(small("3")),
    ];
    const held = [{ key: A, commit: "first", digest: undefined }];
    await stack.save(one);
    await stack.save(two, { appliedAt: () => two.commit, held });
    await stack.save(three, { appliedAt: () => three.commit, held, targets: [two] });
    expect(await commitsOf(stack)).toEqual([three.commit, two.commit, one.commit]);

    await stack.save(three, { appliedAt: () => three.commit, held });
    expect(await commitsOf(stack)).toEqual([three.commit, one.commit]);

    await stack.save(three, { appliedAt: () => three.commit });
    expect(await commitsOf(stack)).toEqual([three.commit]);
  });

  test("gives the manifest of an object that was applied at its commit, or at an older one", async () => {
    const first = openStore();
    const [one, two] = [await first.render(small("1")), await first.render(small("2"))];
    await first.save(one);
    await first.save(two, { appliedAt: () => two.commit, targets: [one] });
    const second = openStore({ reuseFrom: first });
    async function valueAt(commit: string, digest?: string): Promise<string | undefined> {
      const found = await second.store.findManifests(commit, new Map([[A, digest]]));
      return textAt(found.get(A)?.body, "data", "x");
    }

    expect(await valueAt("first")).toBe("1");
    expect(await valueAt(one.commit)).toBe("1");
    expect(await valueAt(two.commit)).toBe("2");
    expect(await valueAt("unknown")).toBeUndefined();
    expect(await valueAt(two.commit, "another digest")).toBeUndefined();
    for (let count = 0; count < 40; count += 1) expect(await valueAt("first")).toBe("1");
    const [loaded] = await second.loadAll();
    const found = await second.store.findManifests(two.commit, new Map([[A, undefined]]));
    expect(found.get(A)).toBe(loaded?.checkout.desired.manifests[0]);
  });
});

test.each([
  ["every file", largeFiles(10, "2")],
  ["one file", { ...largeFiles(10), ...largeFiles(1, "2") }],
])(
  "a kill at any write for a change of %s leaves a whole revision, and the next save nothing else",
  async (_, files) => {
    let killCount = 0;
    for (let writesBeforeKill = 0; writesBeforeKill === killCount; writesBeforeKill += 1) {
      const first = openStore();
      const before = await first.render(largeFiles(10));
      const after = await first.render(files);
      await first.save(before);
      first.cluster.requests.length = 0;
      first.cluster.onRequest = () => {
        if (writesOf(first).length > writesBeforeKill) throw new Error("killed");
      };
      const [result] = await Promise.allSettled([first.save(after)]);
      if (result.status === "rejected") killCount += 1;
      first.cluster.onRequest = () => undefined;

      const second = openStore({ reuseFrom: first });
      expect([[before], [after]]).toContainEqual(await second.loadAll());
      await second.save(await second.render(small("1")));
      expect(second.secretKeys()).toEqual([INDEX]);
      expect(second.warnings).toEqual([]);
    }
    expect(killCount).toBeGreaterThan(2);
  },
);

test("a save continues from what another process has written meanwhile", async () => {
  const first = openStore();
  const [one, two] = [await first.render(small("1")), await first.render(small("2"))];
  await first.save(one);
  await openStore({ reuseFrom: first }).save(two);

  const three = await first.render(small("3"));
  await first.save(three, { targets: [two] });

  expect(await commitsOf(openStore({ reuseFrom: first }))).toEqual([three.commit, two.commit]);
});

describe("a revision is not loaded, the cause is named, and the next save repairs it", () => {
  const cases: Record<string, readonly [(stack: StoreFixture) => void, RegExp]> = {
    "a part is missing": [
      (stack) => stack.cluster.remove(partKey(stack, 0)),
      /\.\w{16} is missing/,
    ],
    "a part is damaged": [
      (stack) => setData(stack, partKey(stack, 0), { part: "AAAA" }),
      /\.\w{16} is damaged/,
    ],
    "a part has the content of another": [
      (stack) =>
        setData(
          stack,
          partKey(stack, 0),
          objectAt(secretOf(stack, partKey(stack, 1)), "data") ?? {},
        ),
      /\.\w{16} is damaged/,
    ],
    "the index is damaged": [
      (stack) => setData(stack, INDEX, { index: "AAAA" }),
      /revisions is damaged/,
    ],
    "the key is lost": [(stack) => stack.cluster.remove(KEYS), /is not signed with a key/],
    "the key is replaced": [
      (stack) => setData(stack, KEYS, contentKeys.generate()),
      /is not signed with a key/,
    ],
  };

  test.each(Object.entries(cases))("if %s", async (_, [damage, cause]) => {
    const first = openStore();
    const revision = await first.render(largeFiles(12));
    await first.save(revision);
    const secretCountMax = first.secretKeys().length;
    damage(first);

    const second = openStore({ reuseFrom: first });
    expect((await second.loadAll()).filter(Boolean)).toEqual([]);
    expect(second.warnings).toEqual([expect.stringMatching(cause)]);
    expect(second.store.warnings.map(({ what }) => what)).toEqual(second.warnings);

    await second.save(revision);
    expect(second.store.warnings).toEqual([]);
    expect(await openStore({ reuseFrom: first }).loadAll()).toEqual([revision]);
    expect(second.secretKeys().length).toBeLessThanOrEqual(secretCountMax);
  });
});

test("a revision still loads after a newer key is added", async () => {
  const first = openStore();
  const revision = await first.render(small("1"));
  await first.save(revision);
  const secret = secretOf(first, KEYS);
  const k2 = contentKeys.generate()["k1"] ?? "";
  first.cluster.put({ ...secret, data: { ...objectAt(secret, "data"), k2 } });

  expect(await openStore({ reuseFrom: first }).loadAll()).toEqual([revision]);
});

test("a copy of another stack's index is not used", async () => {
  const shop = openStore();
  await shop.save(await shop.render(small("1")));
  const metadata = { name: "lockstep-other.revisions", namespace: "agents" };
  shop.cluster.put({ ...secretOf(shop, INDEX), metadata });

  const other = openStore({ reuseFrom: shop, name: "other" });

  expect(await other.store.list()).toEqual([]);
  expect(other.warnings).toEqual([expect.stringContaining("was not written for this stack")]);
});

test.each([
  [[], ["allow: { kinds: [Service] }"], "ConfigMap is not in the stack's allow.kinds"],
  [["decryption: {}"], [], "no longer has decryption"],
  [["children: { from: [lockstep] }"], [], "children.from or allow.projects has changed"],
])("a revision from %j does not load with %j", async (before, after, cause) => {
  const first = openStore({ config: before });
  const child = "{ apiVersion: lockstep.dev/v1, kind: Stack, metadata: { name: web }, spec: {} }";
  const files = before.join().includes("children") ? { "web.yaml": child } : small("1");
  await first.save(await first.render(files));
  expect(await openStore({ reuseFrom: first, config: before }).loadAll()).not.toContain(undefined);

  const second = openStore({ reuseFrom: first, config: after });

  expect(await second.loadAll()).toEqual([undefined]);
  expect(second.warnings).toEqual([expect.stringContaining(cause)]);
});

test("a revision whose signer is no longer trusted is not used", async () => {
  const first = openStore();
  const verify = { keysFile: "keys" };
  const { config } = first.reconciler.setup;
  Object.assign(config.source, { verify });
  let trusted = "signed by Ann";
  Object.assign(first.source, {
    readSignedCommit: async () => "signed by Ann",
    async verifySignedCommit(_: string, copy: string) {
      if (copy !== trusted) throw new SourceError("unverified-commit", "the key is unknown");
    },
  });
  const revision = await first.render(small("1"));
  await first.save(revision);
  first.source.error = new SourceError("unreachable", "Git is down");
  expect(await first.loadAll()).toEqual([revision]);

  trusted = "signed by Bob";

  expect(await first.loadAll()).toEqual([undefined]);
  expect(await first.store.findManifests("first", new Map([[A, undefined]]))).toEqual(new Map());
  expect(first.warnings).toEqual([expect.stringContaining("the key is unknown")]);
});

describe("a save that is refused", () => {
  test.each(["get", "create", "patch", "delete"])(
    "writes nothing without %s, and warns once",
    async (verb) => {
      const stack = openStore();
      stack.cluster.allows = (permission) => permission.verb !== verb;
      const revision = await stack.render(small("1"));
      await stack.save(revision);
      expect(writesOf(stack)).toEqual([]);
      expect(stack.store.isEnabled).toBe(false);

      stack.cluster.requests.length = 0;
      await stack.save(revision);
      expect(stack.cluster.requests).toEqual([]);

      await stack.clock.advance(300_000);
      await stack.save(revision);
      expect(stack.warnings).toEqual([expect.stringContaining("run lockstep install again")]);

      stack.cluster.allows = () => true;
      await stack.clock.advance(300_000);
      expect(stack.store.isRetryDue).toBe(true);
      await stack.save(revision);
      expect([stack.secretKeys(), stack.store.warnings]).toEqual([[INDEX], []]);
    },
  );

  test("uses only the index if the roles name only that, and keeps it if a revision does not fit", async () => {
    const stack = openStore();
    stack.cluster.allows = ({ name }) => name === "lockstep-shop.revisions";
    const fitting = await stack.render(largeFiles(12));
    await stack.save(fitting);
    expect(writesOf(stack)).toEqual([`apply ${KEYS}`, `apply ${INDEX}`]);
    expect(stack.warnings).toEqual([]);

    await stack.save(await stack.render(largeFiles(45)));

    expect(stack.warnings).toEqual([expect.stringContaining("all Secrets in agents")]);
    expect([stack.secretKeys(), await commitsOf(stack)]).toEqual([[INDEX], [fitting.commit]]);
  });

  test("by a quota deletes the parts that it has created", async () => {
    const stack = openStore();
    stack.cluster.onRequest = (line) => {
      if (line.startsWith("create") && writesOf(stack).length > 4) {
        throw new ClusterError("quota", "exceeded quota");
      }
    };

    await stack.save(await stack.render(largeFiles(12)));

    expect(stack.warnings).toEqual([expect.stringContaining("exceeded quota")]);
    expect(stack.secretKeys()).toEqual([INDEX]);
    const second = openStore({ reuseFrom: stack });
    expect([await second.store.list(), second.warnings]).toEqual([[], []]);
  });

  test("leaves a foreign Secret with the name of the index alone", async () => {
    const stack = openStore();
    const metadata = { name: "lockstep-shop.revisions", namespace: "agents" };
    stack.cluster.put({ apiVersion: "v1", kind: "Secret", metadata, type: "Opaque" });

    await stack.save(await stack.render(small("1")));

    expect(writesOf(stack)).toEqual([]);
    expect(stack.warnings).toEqual([expect.stringContaining("was not created by Lockstep")]);
  });
});

test("an outage of the API server is thrown, and does not read as an empty store", async () => {
  const stack = openStore();
  const revision = await stack.render(small("1"));
  stack.cluster.onRequest = () => {
    throw new ClusterError("unreachable", "no response");
  };

  await expect(stack.store.list()).rejects.toThrow("no response");
  await expect(stack.save(revision)).rejects.toThrow("no response");
});

test("history.revisions: 0 deletes what was stored, and stores nothing", async () => {
  const first = openStore();
  await first.save(await first.render(largeFiles(12)));
  const second = openStore({ reuseFrom: first, config: ["history: { revisions: 0 }"] });

  expect(await second.store.list()).toEqual([]);
  await second.save(await second.render(small("1")));

  expect([second.secretKeys(), second.warnings]).toEqual([[], []]);
});
