import { expect, test } from "vitest";
import { listAt, textAt } from "../../../../src/core/model/object/json.ts";
import { resourceVersionOf, uidOf } from "../../../../src/core/model/object/live-object.ts";
import { auditMark } from "../../../support/cluster/audit-log.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { runKubectl } from "../../../support/kubectl/user-command.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  withMetadata,
} from "../../../support/manifests/kube-manifests.ts";
import { entriesOf, ownedPaths, ownersOf } from "../../../support/ownership/managed-fields.ts";
import { writesSince } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

/** The metadata that Lockstep adds to every object. */
const LOCKSTEP_METADATA_PATHS = [
  "metadata.annotations.lockstep.dev/revision",
  "metadata.labels.applyset.kubernetes.io/part-of",
  "metadata.labels.lockstep.dev/stack",
];

const WEB = deployment("web", {
  metadata: { labels: { team: "blue" } },
  pod: {
    containers: [
      { name: "web", image: "web:1.0.0", ports: [{ containerPort: 80 }], args: ["--quiet"] },
    ],
  },
});

const WEB_PATHS = [
  "metadata.labels.team",
  "spec.replicas",
  "spec.selector",
  "spec.template.metadata.labels.app",
  'spec.template.spec.containers[{"name":"web"}]',
  'spec.template.spec.containers[{"name":"web"}].args',
  'spec.template.spec.containers[{"name":"web"}].image',
  'spec.template.spec.containers[{"name":"web"}].name',
  'spec.template.spec.containers[{"name":"web"}].ports[{"containerPort":80,"protocol":"TCP"}]',
  'spec.template.spec.containers[{"name":"web"}].ports[{"containerPort":80,"protocol":"TCP"}].containerPort',
];

describeReal("Applying", () => {
  test("every write is a forced server-side apply by one manager, guarded by uid and resourceVersion", async () => {
    const stack = await openTestStack();
    const { namespace } = stack;
    const web = addressIn(namespace, WEB);
    const configMap = configMapManifest("web", { mode: "fast" });
    await stack.commit(manifestFiles(WEB, configMap));
    const mark = await auditMark();
    await stack.sync();
    const created = await admin().get(web);

    await stack.commit(manifestFiles(withMetadata(WEB, { annotations: { note: "2" } })));
    await stack.sync();
    const changed = await admin().get(web);

    const writes = await writesSince(stack, mark);
    const sent = writes.map(({ verb, name, resource, uri, code }) => {
      const query = new URL(uri, "https://server").searchParams;
      return `${verb} ${resource}/${name} ${query.get("fieldManager")} force=${query.get("force")} ${query.get("fieldValidation")} ${code}`;
    });
    expect(sent.toSorted()).toEqual([
      "patch configmaps/web lockstep force=true Strict 201",
      "patch deployments/web lockstep force=true Strict 200",
      "patch deployments/web lockstep force=true Strict 201",
    ]);
    const preconditions = writes
      .filter(({ resource }) => resource === "deployments")
      .map(({ body }) => [
        textAt(body, "metadata", "uid"),
        textAt(body, "metadata", "resourceVersion"),
      ]);
    expect(preconditions[0]).toEqual([undefined, undefined]);
    expect(preconditions[1]?.[0]).toBe(uidOf(created));
    expect(Number(preconditions[1]?.[1])).toBeLessThan(Number(resourceVersionOf(changed)));

    // The helpers name a managedFields entry as `<manager> <operation>`.
    expect(entriesOf(changed).filter((each) => each.startsWith("lockstep"))).toEqual([
      "lockstep Apply",
    ]);
    expect(ownedPaths(created, "lockstep Apply")).toEqual(
      [...LOCKSTEP_METADATA_PATHS, ...WEB_PATHS].toSorted(),
    );
    expect(ownedPaths(changed, "lockstep Apply")).toEqual(
      [...LOCKSTEP_METADATA_PATHS, ...WEB_PATHS, "metadata.annotations.note"].toSorted(),
    );
    expect(
      ownedPaths(await admin().get(addressIn(namespace, configMap)), "lockstep Apply"),
    ).toEqual([...LOCKSTEP_METADATA_PATHS, "data.mode"].toSorted());
  });

  test("a container that Git drops is removed, including the fields that other managers added to it", async () => {
    const stack = await openTestStack();
    const containers = [
      { name: "web", image: "web:1.0.0" },
      { name: "side", image: "side:1.0.0" },
    ];
    const withSidecar = deployment("web", { pod: { containers } });
    const web = addressIn(stack.namespace, withSidecar);
    await stack.commit(manifestFiles(withSidecar));
    await stack.sync();
    const containerArgs = [`--namespace=${stack.namespace}`, "deployment/web", "--containers=side"];
    await runKubectl(["set", "env", ...containerArgs, "DEBUG=1"]);
    await runKubectl(["set", "resources", ...containerArgs, "--limits=cpu=1"]);
    await untilWatchDelivers(stack, web);

    await stack.commit(manifestFiles(deployment("web")));
    const mark = await auditMark();
    expect((await stack.sync()).inSync).toBe(true);
    const writes = await writesSince(stack, mark);
    // One write takes over the foreign fields, and the other applies the manifest.
    expect(writes.filter(({ code }) => code === 200).length).toBe(2);

    const live = await admin().get(web);
    expect(listAt(live, "spec", "template", "spec", "containers").length).toBe(1);
    expect(entriesOf(live).filter((each) => each.startsWith("kubectl"))).toEqual([]);
  });

  test("a dropped field stays if an allowed manager co-owns it, and the status names that manager", async () => {
    const stack = await openTestStack({ config: ["ownership: { allow: [{ manager: tuner }] }"] });
    const configMap = configMapManifest("web", { mode: "fast", colour: "red" });
    const target = addressIn(stack.namespace, configMap);
    await stack.commit(manifestFiles(configMap));
    await stack.sync();
    await admin().apply(
      {
        ...configMapManifest("web", { colour: "red" }),
        metadata: { name: "web", namespace: stack.namespace },
      },
      { fieldManager: "tuner" },
    );
    await untilWatchDelivers(stack, target);

    await stack.commit(manifestFiles(configMapManifest("web", { mode: "fast" })));
    const status = await stack.sync();

    const live = await admin().get(target);
    expect(live["data"]).toEqual({ mode: "fast", colour: "red" });
    expect(ownersOf(live, "data.colour")).toEqual(["tuner Apply"]);
    expect(status.inSync).toBe(true);
    expect(
      status.drift.map(({ id, path, manager, action }) => `${id} ${path} ${manager} ${action}`),
    ).toEqual([`${idIn(stack.namespace, configMap)} /data/colour tuner ignored`]);
  });
});
