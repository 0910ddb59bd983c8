import { expect, test } from "vitest";
import { Lookups } from "../../../../../src/agent/source/release/lookups.ts";
import { toStoredRelease } from "../../../../../src/agent/source/release/release.ts";

const LIST_REQUEST = { apiVersion: "v1", kind: "ConfigMap", namespace: "shop", name: "" };

/** Objects whose name starts with `own` belong to the release. */
function object(name: string, value = "1") {
  return { apiVersion: "v1", kind: "ConfigMap", metadata: { name }, data: { value } };
}

function openLookups(objects: ReturnType<typeof object>[], toleratesDenials = false) {
  const cluster = { objects, reads: 0, denial: undefined as string | undefined };
  const reader = {
    isOwn: (each) => each.metadata.name.startsWith("own"),
    async read(request) {
      cluster.reads += 1;
      const found = cluster.objects.filter((each) =>
        ["", each.metadata.name].includes(request.name),
      );
      return { ...request, objects: cluster.denial ? [] : found, denial: cluster.denial };
    },
  };
  return { cluster, lookups: new Lookups({ reader, where: "app", toleratesDenials }, []) };
}

test("a request is sent once, also by concurrent renders", async () => {
  const { cluster, lookups } = openLookups([object("a")]);
  await Promise.all([lookups.read(LIST_REQUEST), lookups.read(LIST_REQUEST)]);
  cluster.objects = [];
  expect([await lookups.read(LIST_REQUEST), cluster.reads]).toEqual([[object("a")], 1]);
});

test("the list lookup of an applied revision is refreshed when other objects change, but not the release's own", async () => {
  const { cluster, lookups } = openLookups([object("a"), object("own-old")]);
  await lookups.read(LIST_REQUEST);
  cluster.objects = [object("a"), object("own-new"), object("own-old", "2")];
  // The argument of `refresh` is whether the revision has been applied. `refresh` returns the same
  // object if no response has changed.
  expect(await lookups.refresh(true)).toBe(lookups);
  cluster.objects.push(object("b"));
  const refreshed = await lookups.refresh(true);
  expect(await refreshed.read(LIST_REQUEST)).toEqual([object("a"), object("b"), object("own-old")]);
  expect(refreshed.id).not.toBe(lookups.id);
});

test("an object that the revision has created is not polled again", async () => {
  const { cluster, lookups } = openLookups([]);
  await lookups.read({ ...LIST_REQUEST, name: "own" });
  // Lookups are polled while they may return an object that the release does not own.
  expect(lookups.readsForeignObjects).toBe(true);
  cluster.objects = [object("own")];
  expect(await lookups.refresh(true)).toBe(lookups);
  expect(lookups.readsForeignObjects).toBe(false);
});

test("a revision that has not been applied sees the current state of its own objects", async () => {
  const { cluster, lookups } = openLookups([object("own")]);
  await lookups.read(LIST_REQUEST);
  cluster.objects = [object("own", "2")];
  expect(await (await lookups.refresh(false)).read(LIST_REQUEST)).toEqual([object("own", "2")]);
});

test.each([LIST_REQUEST, { ...LIST_REQUEST, name: "a" }])(
  "a later denial of the lookup $name keeps the objects found earlier",
  async (request) => {
    const { cluster, lookups } = openLookups([object("a")], true);
    await lookups.read(request);
    cluster.denial = "denied";
    expect(await lookups.refresh(true)).toBe(lookups);
  },
);

test("the 1001st lookup is an error", async () => {
  const { lookups } = openLookups([]);
  for (let index = 0; index < 1_000; index += 1) {
    await lookups.read({ ...LIST_REQUEST, name: `n${index}` });
  }
  await expect(lookups.read(LIST_REQUEST)).rejects.toThrow("more than 1000 different lookups");
});

test("a response that is too large to store does not displace the others", async () => {
  const { lookups } = openLookups([object("large", "x".repeat(500_000)), object("small")]);
  for (const name of ["large", "small"]) await lookups.read({ ...LIST_REQUEST, name });
  expect(toStoredRelease({ revision: 2, key: "k", lookups }).lookups).toMatchObject([
    { name: "small" },
  ]);
});
