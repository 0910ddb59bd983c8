import { describe, expect, test } from "vitest";
import { stripManifest } from "../../../../src/core/manifests/parsing/normalization.ts";
import type { JsonObject } from "../../../../src/core/model/object/json.ts";

const SECRET = { apiVersion: "v1", kind: "Secret" };

/**
 * Strips a Secret with this body. Returns the result without apiVersion and kind, then the warnings
 * and errors, joined by `|`.
 */
function stripAndFormat(body: JsonObject): string {
  const { body: strippedBody, warnings, problems } = stripManifest({ ...SECRET, ...body });
  const { apiVersion: _, kind: __, ...content } = strippedBody;
  const reported = [...warnings, ...problems].map(({ path, what }) => `${path.join(".")}: ${what}`);
  return [JSON.stringify(content), ...reported].join(" | ");
}

describe("stripManifest", () => {
  test.each<[string, JsonObject, string]>([
    [
      "a manifest with nothing to strip is unchanged",
      { metadata: { name: "a" } },
      '{"metadata":{"name":"a"}}',
    ],
    [
      "status is stripped",
      { status: { a: 1 } },
      "{} | status: status is set by the server and is ignored",
    ],
    [
      "empty values that generators write are stripped without a warning",
      {
        metadata: { name: "a", creationTimestamp: null },
        status: { acceptedNames: { kind: "" }, conditions: [], numberReady: 0 },
      },
      '{"metadata":{"name":"a"}}',
    ],
    [
      "all server-set metadata is stripped",
      {
        metadata: {
          name: "a",
          creationTimestamp: "2024-01-01T00:00:00Z",
          resourceVersion: "1",
          uid: "u",
          generation: 1,
          managedFields: [{ manager: "kubectl" }],
          selfLink: "/",
        },
      },
      `{"metadata":{"name":"a"}} | ${[
        "creationTimestamp",
        "resourceVersion",
        "uid",
        "generation",
        "managedFields",
        "selfLink",
      ]
        .map((key) => `metadata.${key}: metadata.${key} is set by the server and is ignored`)
        .join(" | ")}`,
    ],
    [
      "fields of the same names elsewhere are kept",
      { spec: { status: 1, uid: "u" } },
      '{"spec":{"status":1,"uid":"u"}}',
    ],
    [
      "keys that are meant for live objects are stripped",
      {
        metadata: {
          labels: { "lockstep.dev/skip-reconciliation": "true" },
          annotations: {
            "lockstep.dev/skip-until": "x",
            "lockstep.dev/revert": "all",
            "lockstep.dev/mode": "observe",
          },
        },
      },
      `{"metadata":{"annotations":{"lockstep.dev/mode":"observe"}}} | ${[
        ["labels", "label", "skip-reconciliation"],
        ["annotations", "annotation", "skip-until"],
        ["annotations", "annotation", "revert"],
      ]
        .map(
          ([field, noun, key]) =>
            `metadata.${field}.lockstep.dev/${key}: ${noun} "lockstep.dev/${key}" only has an effect on the live object and is ignored`,
        )
        .join(" | ")}`,
    ],
    [
      "a restart annotation is stripped from any pod template, but not from the object itself",
      {
        metadata: { annotations: { "lockstep.dev/content-1": "k1-a" } },
        spec: {
          machine: {
            template: { metadata: { annotations: { "lockstep.dev/content-1": "k1-a" } } },
          },
          template: {
            metadata: { annotations: { "lockstep.dev/content-1": "k1-a", keep: "x" } },
          },
        },
      },
      `{"metadata":{"annotations":{"lockstep.dev/content-1":"k1-a"}},"spec":{"machine":{"template":{"metadata":{}}},"template":{"metadata":{"annotations":{"keep":"x"}}}}} | ${[
        "spec.machine.template",
        "spec.template",
      ]
        .map(
          (path) =>
            `${path}.metadata.annotations.lockstep.dev/content-1: annotation "lockstep.dev/content-1" is reserved for Lockstep and is ignored`,
        )
        .join(
          " | ",
        )} | metadata.annotations.lockstep.dev/content-1: annotation "lockstep.dev/content-1" has no effect here`,
    ],
    [
      "a build tool's annotation is stripped",
      { metadata: { annotations: { "internal.config.kubernetes.io/index": "0", keep: "x" } } },
      '{"metadata":{"annotations":{"keep":"x"}}} | metadata.annotations.internal.config.kubernetes.io/index: annotation "internal.config.kubernetes.io/index" belongs to a build tool and is ignored',
    ],
    [
      "annotations that become empty are removed",
      { metadata: { annotations: { "internal.config.kubernetes.io/index": "0" } } },
      '{"metadata":{}} | metadata.annotations.internal.config.kubernetes.io/index: annotation "internal.config.kubernetes.io/index" belongs to a build tool and is ignored',
    ],
    [
      "annotations that were empty stay",
      { metadata: { annotations: {} } },
      '{"metadata":{"annotations":{}}}',
    ],
    [
      "stringData is encoded into data",
      { stringData: { a: "hi", b: "" } },
      '{"data":{"a":"aGk=","b":""}}',
    ],
    [
      "a null in stringData becomes an empty string",
      { stringData: { a: null } },
      '{"data":{"a":""}}',
    ],
    [
      "empty stringData is removed",
      { stringData: null, data: { a: "eA==" } },
      '{"data":{"a":"eA=="}}',
    ],
    [
      "stringData wins over data",
      { data: { a: "eA==", b: "eQ==" }, stringData: { a: "hi" } },
      '{"data":{"a":"aGk=","b":"eQ=="}} | stringData.a: key "a" is in data and in stringData: stringData wins',
    ],
    [
      "stringData that is not a map is an error",
      { stringData: ["a"] },
      "{} | stringData: stringData is not a map",
    ],
    [
      "data that is not a map is an error",
      { data: [], stringData: { a: "b" } },
      '{"data":[]} | data: data is not a map',
    ],
    [
      "another group's Secret keeps its stringData",
      { apiVersion: "x.io/v1", stringData: { a: "b" } },
      '{"stringData":{"a":"b"}}',
    ],
  ])("%s", (_, body, expected) => {
    expect(stripAndFormat(body)).toBe(expected);
  });
});
