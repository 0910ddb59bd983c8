import { expect, test } from "vitest";
import { permissionsOf } from "../../../../../src/agent/operations/install/permissions.ts";
import { minimalPermissions } from "../../../../../src/core/config/install/rbac.ts";
import { parseConfig } from "../../../../../src/core/config/parsing/parser.ts";
import { parseKind, parseObjectId } from "../../../../../src/core/model/object/object-id.ts";
import { stubDeleteHooks } from "../../../../../src/core/state/records/stored-delete-hooks.ts";
import { largeFiles } from "../../../../support/agent/revision-store.ts";

const CRD = "CustomResourceDefinition.apiextensions.k8s.io";
const KIBANA = "Kibana.kibana.k8s.elastic.co";
const ELASTICSEARCH = ["Elasticsearch.elasticsearch.k8s.elastic.co/shop/logs"];
const KINDS =
  "ConfigMap Secret Pod PersistentVolumeClaim Namespace Deployment.apps ReplicaSet.apps Pod.* " +
  "StatefulSet.apps " +
  `${CRD} ${KIBANA}`;
const RESOURCES = new Map(
  KINDS.split(" ").map((key) => [
    key,
    {
      plural: `${parseKind(key).kind.toLowerCase()}s`,
      isNamespaced: !["Namespace", CRD].includes(key),
    },
  ]),
);

/**
 * The agent's permissions, each as `verb namespace/resource/name`. An empty part means all, and a
 * trailing `?` marks an optional permission. `targets` are objects that the stack depends on, and
 * `tenantEdges` are the `[dependent, target]` pairs of another stack, `bank`.
 */
function grantedPermissions({ settings = {}, inGit = [], targets = [], orphans = [], ...extra }) {
  const stacks = [{ name: "shop", namespace: "shop", source: { url: "." }, ...settings }];
  const text = JSON.stringify({
    cluster: { name: "a", connect: "in-cluster" },
    agent: { namespace: "agents" },
    stacks,
  });
  const { config } = parseConfig(text, "config").value;
  const desired = {
    manifests: inGit.map((each) => ({
      id: typeof each === "string" ? parseObjectId(each) : each,
      body: extra.body ?? {},
    })),
    graph: { edges: targets.map((each) => ({ target: parseObjectId(each) })) },
  };
  const content = {
    stack: { ...config.stacks[0], parent: extra.parent },
    desired,
    // `ownMode` is the orphan's mode annotation.
    orphans: orphans.map((each) => ({ ...parseObjectId(each), ownMode: extra.ownMode })),
    recordedKinds: extra.recordedKinds,
    recordedReleases: extra.recordedReleases,
    recordedHooks: stubDeleteHooks(extra.recordedHooks),
  };
  const edges = (extra.tenantEdges ?? []).map(([dependent, target]) => ({
    dependent: parseObjectId(dependent),
    target: parseObjectId(target),
  }));
  const tenant = {
    stack: { name: "bank", serviceAccount: { namespace: "bank", name: "deployer" } },
    desired: { manifests: [], graph: { edges } },
  };
  return minimalPermissions(permissionsOf(content, config.agent, RESOURCES, [tenant]).agent).map(
    ({ verb, namespace, resource, name, isOptional }) =>
      `${verb} ${namespace}/${resource}/${name}${isOptional ? "?" : ""}`,
  );
}

const CLAIM = ["PersistentVolumeClaim/shop/data"];

test.each([
  [
    { inGit: ["StatefulSet.apps/shop/db"] },
    "list shop/persistentvolumeclaims/?",
    "delete shop/pods/?",
  ],
  [
    { inGit: ["StatefulSet.apps/shop/db"], settings: { onFailure: { deletePods: true } } },
    "delete shop/pods/?",
    "delete /pods/?",
  ],
  [{ recordedHooks: ["Pod/shop/backup"] }, "create shop/pods/?", "create /pods/"],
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
    "create agents/secrets/",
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
  [{}, "delete agents/secrets/lockstep-shop.revisions?", "get agents/secrets/"],
  [
    { inGit: ["Secret/shop/db"], body: { data: largeFiles(6) } },
    "delete agents/secrets/?",
    "list agents/secrets/",
  ],
  [
    { settings: { history: { revisions: 0 } } },
    "delete agents/secrets/lockstep-shop.revisions?",
    "create agents/secrets/lockstep-shop.revisions",
  ],
  [
    { settings: { children: { from: ["lockstep"] } } },
    "list agents/secrets/?",
    "watch agents/secrets/",
  ],
  [{ inGit: ["Namespace/shop"] }, "patch /namespaces/shop", "patch /namespaces/"],
  [{ orphans: ["Secret/old/db"] }, "delete old/secrets/db", "patch old/secrets/db"],
  [{ orphans: ["Secret/old/db"] }, "delete old/secrets/db", "delete old/secrets/"],
  [
    { orphans: ["Secret/old/db"], inGit: ["SealedSecret.bitnami.com/old/db"] },
    "patch old/secrets/db",
    "patch old/secrets/",
  ],
  [
    { orphans: ["Secret/old/db"], parent: { name: "prod", lineage: ["prod"] } },
    "patch old/secrets/db",
    "patch old/secrets/",
  ],
  [{ targets: ["Deployment.apps/data/db"] }, "list data/pods/", "get data/deployments/"],
  [
    { settings: { substitute: { from: [{ kind: "Secret", name: "vars" }] } } },
    "watch shop/secrets/vars",
    "get shop/secrets/",
  ],
  [
    { settings: { substitute: {} } },
    "patch agents/secrets/lockstep-shop-inputs",
    "get agents/secrets/",
  ],
  [
    { settings: { renamedFrom: ["store"] } },
    "delete agents/configmaps/lockstep-store",
    "delete agents/configmaps/lockstep-shop",
  ],
  [
    { inGit: [{ group: "*", kind: "Pod", namespace: "shop", name: "a" }] },
    "patch agents/configmaps/lockstep-shop",
    "get shop/pods/",
  ],
  [
    { orphans: ["Secret/old/db"], ownMode: "enforce", settings: { mode: "observe" } },
    "delete old/secrets/db",
    "delete old/secrets/",
  ],
  [{ inGit: ELASTICSEARCH }, "get shop/kibanas/", "delete shop/kibanas/"],
  [{ inGit: ELASTICSEARCH }, "watch /kibanas/?", "patch shop/kibanas/"],
  [
    { inGit: ELASTICSEARCH, settings: { allow: { namespaces: ["shop", "ui"] } } },
    "list ui/kibanas/?",
    "list /kibanas/",
  ],
  [
    { orphans: ELASTICSEARCH },
    "list /customresourcedefinitions/",
    "get /customresourcedefinitions/",
  ],
  [{ recordedKinds: [KIBANA] }, "list /customresourcedefinitions/", "list shop/kibanas/"],
  [
    {
      inGit: ["Secret/shop/db"],
      tenantEdges: [
        ["Deployment.apps/bank/api", "Secret/shop/db"],
        ["Deployment.apps/bank/other", "Secret/bank/db"],
      ],
    },
    "get bank/deployments/api",
    "get bank/deployments/other",
  ],
])("the stack %j is granted `%s`, but not `%s`", (stack, allowed, denied) => {
  expect(grantedPermissions(stack)).toContain(allowed);
  expect(grantedPermissions(stack)).not.toContain(denied);
  expect(grantedPermissions(stack)).not.toContain(`${denied}?`);
});

test.each([
  [
    "Application",
    [
      "list gitops/configmaps/argocd-cm?",
      "list gitops/configmaps/argocd-cmd-params-cm?",
      "list gitops/secrets/?",
    ],
  ],
  ["Kustomization", []],
])("a child of kind %s gives the agent %j in Argo CD's namespace", (kind, expected) => {
  const parent = { tool: { id: { kind } }, argocd: { namespace: "gitops" } };
  const lists = grantedPermissions({ parent }).filter((each) => each.startsWith("list gitops/"));
  expect(lists.toSorted()).toEqual(expected);
});

test("a stack whose chart has left Git may still delete Helm's records of the release", () => {
  const recordedReleases = ["charts/web"];
  expect(grantedPermissions({ recordedReleases })).toContain("delete charts/secrets/?");
  const observing = grantedPermissions({ recordedReleases, settings: { mode: "observe" } });
  expect(observing).not.toContain("delete charts/secrets/?");
});
