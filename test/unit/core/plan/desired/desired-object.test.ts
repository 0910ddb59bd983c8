import { describe, expect, test } from "vitest";
import { Memos } from "../../../../../src/core/model/base/memoize.ts";
import { buildDesiredObject } from "../../../../../src/core/plan/desired/desired-object.ts";
import { manifest } from "../../../../support/plan/graph-builders.ts";
import { digest, rulesOf } from "../../../../support/plan/snapshot-builder.ts";

const buildOptions = { rules: rulesOf(), revision: "c0ffee", digest, memos: new Memos() };

function hashWith(
  manifestOptions: Parameters<typeof manifest>[1],
  overrides: Partial<typeof buildOptions> = {},
): string {
  return buildDesiredObject(manifest("ConfigMap/shop/a", manifestOptions), {
    ...buildOptions,
    ...overrides,
  }).hash;
}

describe("building the desired object", () => {
  test("the body is the manifest with our labels and the commit", () => {
    const manifestOptions = {
      labels: { app: "a" },
      annotations: { note: "n" },
      extraFields: "data: {x: '1'}",
    };
    expect(
      buildDesiredObject(manifest("ConfigMap/shop/a", manifestOptions), buildOptions),
    ).toMatchObject({
      revision: "c0ffee",
      body: {
        apiVersion: "v1",
        kind: "ConfigMap",
        metadata: {
          name: "a",
          namespace: "shop",
          labels: {
            app: "a",
            "lockstep.dev/stack": "shop",
            "applyset.kubernetes.io/part-of": "applyset-shop-v1",
          },
          annotations: { note: "n", "lockstep.dev/revision": "c0ffee" },
        },
        data: { x: "1" },
      },
    });
  });

  test("a manifest without labels and annotations gets them", () => {
    const { body, ...manifestWithoutBody } = manifest("Namespace/shop");
    const { metadata: _, ...bodyWithoutMetadata } = body;
    const desired = buildDesiredObject(
      { ...manifestWithoutBody, body: { ...bodyWithoutMetadata, metadata: { name: "shop" } } },
      buildOptions,
    );
    expect(Object.keys(desired.body["metadata"] ?? {})).toEqual(["name", "labels", "annotations"]);
  });

  test.each([
    { title: "another commit", isSame: true, hash: hashWith({}, { revision: "facade" }) },
    { title: "the same manifest parsed again", isSame: true, hash: hashWith({}) },
    { title: "a label", isSame: false, hash: hashWith({ labels: { app: "a" } }) },
    { title: "an annotation", isSame: false, hash: hashWith({ annotations: { note: "n" } }) },
    { title: "a field", isSame: false, hash: hashWith({ extraFields: "data: {x: '1'}" }) },
    {
      title: "another stack",
      isSame: false,
      hash: hashWith({}, { rules: rulesOf({ name: "other" }) }),
    },
    {
      title: "another ApplySet",
      isSame: false,
      hash: hashWith({}, { rules: rulesOf({ applySetId: "applyset-x-v1" }) }),
    },
  ])("with $title, the hash is unchanged: $isSame", ({ isSame, hash }) => {
    expect(hash === hashWith({})).toBe(isSame);
  });

  test("the same manifest has another hash in another stack", () => {
    const configMap = manifest("ConfigMap/shop/a");
    const hashes = ["shop", "other"].map(
      (name) => buildDesiredObject(configMap, { ...buildOptions, rules: rulesOf({ name }) }).hash,
    );
    expect(new Set(hashes).size).toBe(2);
  });
});
