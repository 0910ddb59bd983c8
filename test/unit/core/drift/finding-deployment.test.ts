import { describe, expect, test } from "vitest";
import {
  allowRule,
  driftLines,
  findDriftWithDefaults,
  formatDrift,
  ownershipRules,
  transferredPaths,
} from "../../../support/drift/drift-finding.ts";
import { foreignDeployment } from "../../../support/ownership/foreign-deployment.ts";

// `driftLines` gives `class path desired → live by manager (attribution)`. `-` is an absent value,
// `!` marks an ownership transfer, and the attribution `recorded` means that the writer is certain.
describe("findDrift on a Deployment with foreign changes, recorded from kube-apiserver 1.34", () => {
  // In the fixture, `intent` is the manifest, `clean` its dry-run create, and `applied` its dry-run
  // apply.
  const web = {
    id: { group: "apps", kind: "Deployment", namespace: "shop", name: "web" },
    live: foreignDeployment("live"),
    desired: foreignDeployment("intent"),
    dryRunCreated: foreignDeployment("clean"),
  };
  const container = "/spec/template/spec/containers/[name=web]";
  const probe = `{"httpGet":{"path":"/","port":80,"scheme":"HTTP"},"timeoutSeconds":1,"periodSeconds":10,"successThreshold":1,"failureThreshold":3}`;
  const initContainer = `{"name":"init","image":"i:1","resources":{},"terminationMessagePath":"/dev/termination-log","terminationMessagePolicy":"File","imagePullPolicy":"IfNotPresent"}`;
  const allDrifts = [
    `added /metadata/annotations/note - → "x" by kubectl-edit/Update (recorded) !`,
    `added /metadata/labels/x - → "y" by team-x/Apply (unknown) !`,
    `changed /spec/replicas 2 → 5 by kubectl/Update (recorded)`,
    `added /spec/template/metadata/annotations/a - → "b" by kubectl-edit/Update (recorded) !`,
    `added /spec/template/spec/affinity - → {"nodeAffinity":{}} by team-x/Apply (unknown) !`,
    `coowned ${container} - → - by team-x/Apply (recorded) !`,
    `changed ${container}/args ["a","b"] → ["c"] by team-x/Apply (unknown)`,
    `added ${container}/env/[name=B] - → {"name":"B","value":"2"} by kubectl-edit/Update (recorded) !`,
    `changed ${container}/image "nginx:1" → "nginx:2" by team-x/Apply (unknown)`,
    `added ${container}/livenessProbe - → ${probe} by kubectl-edit/Update (recorded) !`,
    `added ${container}/readinessProbe/httpGet/port - → 81 by team-x/Apply (unknown) !`,
    `added ${container}/securityContext - → {"runAsUser":1} by kubectl-edit/Update (recorded) !`,
    `added ${container}/volumeMounts/[mountPath=~1c] - → {"name":"cfg","mountPath":"/c"} by kubectl-edit/Update (recorded) !`,
    `added /spec/template/spec/initContainers/[name=init] - → ${initContainer} by team-x/Apply (unknown) !`,
    `added /spec/template/spec/tolerations - → [{"key":"k","operator":"Exists"}] by team-x/Apply (unknown) !`,
    `added /spec/template/spec/volumes/[name=cfg] - → {"name":"cfg","configMap":{"name":"c","defaultMode":420}} by kubectl-edit/Update (recorded) !`,
  ];

  test("with a dry run, reports each change once at the path of the whole changed value", () => {
    expect(driftLines({ ...web, dryRunApplied: foreignDeployment("applied") })).toEqual(allDrifts);
  });

  test("without a dry run, finds the same drift from ownership and raw values", () => {
    expect(driftLines(web)).toEqual(allDrifts);
  });

  test("transfers an added item with its parent lists, but not the restart annotation", () => {
    const added = findDriftWithDefaults(web).found.filter(({ drift }) => drift.class === "added");
    const paths = transferredPaths(added);
    expect(paths).toContain("/spec/template/spec/volumes");
    expect(paths).toContain("/spec/template/spec/volumes/[name=cfg]/configMap/defaultMode");
    expect(paths.filter((path) => path.includes("restartedAt"))).toEqual([]);
    expect(paths).not.toContain("/spec/template/metadata/annotations");
  });

  test("reverts the restart annotation if ownership.revert lists it", () => {
    const revert = ["/spec/template/metadata/annotations/kubectl.kubernetes.io~1restartedAt"];
    expect(driftLines({ ...web, preservedPaths: { revert, labels: [] } })).toContain(
      `added ${revert[0]} - → "2026" by kubectl-edit/Update (recorded) !`,
    );
  });

  test("allowed and unmanaged paths are not drift, and allowed changes are listed separately", () => {
    const result = findDriftWithDefaults({
      ...web,
      dryRunApplied: foreignDeployment("applied"),
      rules: ownershipRules(
        allowRule("kubectl-edit"),
        allowRule("kubectl"),
        allowRule("team-x", [`${container}/image`]),
      ),
      unmanaged: ["/metadata/labels", "/spec/template/spec/*", `${container}/args`].map((path) => ({
        kind: "pattern",
        path,
        by: "controller",
        controllerOrRule: "",
      })),
    });
    expect(result.found.map(formatDrift)).toEqual([]);
    expect(result.allowed.map(({ drift: { path, manager } }) => `${path} ${manager}`)).toEqual([
      "/spec/replicas kubectl",
    ]);
  });
});
