import { expect, test } from "vitest";
import {
  isInstallPending,
  isReleaseLive,
  withLiveEdits,
} from "../../../../../src/core/plan/desired/live-release.ts";

// A release is the set of objects that a Helm chart renders. It is live if the cluster has all of
// them as rendered.

const KEY = "ConfigMap/shop/app";
const ID = { group: "", kind: "ConfigMap", namespace: "shop", name: "app" };

function configMap(fields: object, digest?: string) {
  const annotations = digest === undefined ? {} : { "lockstep.dev/rendered": digest };
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name: "app", namespace: "shop", annotations },
    ...fields,
  };
}

/** A release of one ConfigMap. `generated` lists the fields whose values the chart generates. */
function snapshotOf(rendered: object, observation: object, generated: object[] = []) {
  const manifest = {
    id: ID,
    body: configMap(rendered),
    digest: "new",
    rendering: { isInRelease: true, generated },
  };
  return {
    rules: {},
    desired: { manifests: [manifest], graph: {} },
    observations: new Map([[KEY, observation]]),
    members: new Set(),
  };
}

test.each([
  [{ cpu: 0.5 }, { cpu: "500m" }, true],
  [{ env: [], labels: null, hostNetwork: false, resources: {} }, {}, true],
  [{ ports: [{ port: 80 }] }, { ports: [{ port: 80, protocol: "TCP" }] }, true],
  [{ ports: [{ port: 80 }] }, { ports: [{ port: 80 }, { port: 81 }] }, false],
  [{ image: "web:2" }, { image: "web:1" }, false],
  [{ image: "web:2" }, {}, false],
  [{ annotations: { "lockstep.dev/restart": "on" } }, {}, true],
  [{ paused: false }, { paused: true }, false],
])("the rendered spec %j matches the live spec %j: %s", (spec, liveSpec, expected) => {
  const live = { kind: "present", object: configMap({ spec: liveSpec }) };
  expect(isReleaseLive(snapshotOf({ spec }, live))).toBe(expected);
});

test("a generated value does not make a release differ, but a missing object does", () => {
  const generated = [{ path: ["data", "id"] }];
  const live = { kind: "present", object: configMap({ data: { id: "old" } }) };
  expect(isReleaseLive(snapshotOf({ data: { id: "new" } }, live, generated))).toBe(true);
  expect(isReleaseLive(snapshotOf({}, { kind: "absent" }))).toBe(false);
});

test("an unreadable object is not taken for a pending install", () => {
  const results = ["absent", "unreadable"].map((kind) =>
    isInstallPending(snapshotOf({}, { kind })),
  );
  expect(results).toEqual([true, false]);
});

// Helm's `lookup` returned the value `found`, and someone then changed the live value to `edited`.
// `digest` is the live object's last applied digest. The manifest's digest is `new`, so `old` means
// that a change is pending.
test.each([
  { what: "a value that the chart keeps", rendered: "found", digest: "new", expected: "edited" },
  { what: "a value that the chart sets", rendered: "set", digest: "new", expected: "found" },
  { what: "an object with a pending change", rendered: "found", digest: "old", expected: "edited" },
])(
  "after an edit of $what, lookup returns the $expected value",
  ({ rendered, digest, expected }) => {
    const live = { kind: "present", object: configMap({ data: { id: "edited" } }, digest) };
    const lookup = { ...ID, apiVersion: "v1", objects: [configMap({ data: { id: "found" } })] };
    const { objects } = withLiveEdits(lookup, snapshotOf({ data: { id: rendered } }, live));
    expect(objects[0].data).toEqual({ id: expected });
  },
);
