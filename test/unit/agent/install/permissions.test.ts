import { expect, test } from "vitest";
import { permissionsOf } from "../../../../src/agent/install/permissions.ts";
import { parseConfig } from "../../../../src/core/config/parsing/parser.ts";
import { minimalPermissions } from "../../../../src/core/install/rbac.ts";
import { parseKind, parseObjectId } from "../../../../src/core/object/object-id.ts";

const KINDS =
  "ConfigMap Secret Pod PersistentVolumeClaim Namespace Deployment.apps ReplicaSet.apps Pod.*";
const RESOURCES = new Map(
  KINDS.split(" ").map((key) => [
    key,
    { plural: `${parseKind(key).kind.toLowerCase()}s`, isNamespaced: key !== "Namespace" },
  ]),
);

/** As `verb namespace/resource/name`. */
function granted({ settings = {}, inGit = [], targets = [], leaving = [] }) {
  const stacks = [{ name: "shop", namespace: "shop", source: { url: "." }, ...settings }];
  const text = JSON.stringify({
    cluster: { name: "a", connect: "in-cluster" },
    agent: { namespace: "own" },
    stacks,
  });
  const { config } = parseConfig(text, "config").value;
  const desired = {
    manifests: inGit.map((each) => ({
      id: typeof each === "string" ? parseObjectId(each) : each,
      body: {},
    })),
    graph: { edges: targets.map((each) => ({ target: parseObjectId(each) })) },
  };
  const content = {
    stack: config.stacks[0],
    desired,
    leaving: leaving.map(parseObjectId),
  };
  return minimalPermissions(permissionsOf(content, config.agent, RESOURCES).agent).map(
    ({ verb, namespace, resource, name }) => `${verb} ${namespace}/${resource}/${name}`,
  );
}

const CLAIM = ["PersistentVolumeClaim/shop/data"];

test.each([
  [
    { inGit: ["Secret/shop/db", "ConfigMap/kube-system/a"] },
    "list shop/secrets/",
    "list kube-system/secrets/",
  ],
  [{ inGit: ["Secret/shop/db"] }, "delete shop/secrets/", "list /secrets/"],
  [{ inGit: CLAIM }, "patch shop/persistentvolumeclaims/", "delete shop/persistentvolumeclaims/"],
  [
    { inGit: CLAIM, settings: { prune: { protected: ["PersistentVolumeClaim"] } } },
    "delete shop/persistentvolumeclaims/",
    "create own/secrets/",
  ],
  [
    { inGit: ["Secret/shop/db"], settings: { mode: "observe" } },
    "patch shop/secrets/",
    "delete shop/secrets/",
  ],
  [
    { inGit: ["Secret/shop/db"], settings: { mode: "off" } },
    "get shop/secrets/",
    "patch shop/secrets/",
  ],
  [{ inGit: ["Namespace/shop"] }, "patch /namespaces/shop", "patch /namespaces/"],
  [{ leaving: ["Secret/old/db"] }, "delete old/secrets/db", "delete old/secrets/"],
  [{ targets: ["Deployment.apps/data/db"] }, "list data/pods/", "get data/deployments/"],
  [
    { settings: { substitute: { from: [{ kind: "Secret", name: "vars" }] } } },
    "watch shop/secrets/vars",
    "get shop/secrets/",
  ],
  [{ settings: { substitute: {} } }, "patch own/secrets/lockstep-shop-inputs", "get own/secrets/"],
  [
    { settings: { renamedFrom: ["store"] } },
    "delete own/configmaps/lockstep-store",
    "delete own/configmaps/lockstep-shop",
  ],
  [
    { inGit: [{ group: "*", kind: "Pod", namespace: "shop", name: "a" }] },
    "patch own/configmaps/lockstep-shop",
    "get shop/pods/",
  ],
])("%j may %s, but not %s", (stack, allowed, denied) => {
  expect(granted(stack)).toContain(allowed);
  expect(granted(stack)).not.toContain(denied);
});
