import { expect, test } from "vitest";
import { type JsonObject, objectAt, textAt } from "../../../../src/core/model/object/json.ts";
import { uidOf } from "../../../../src/core/model/object/live-object.ts";
import type { ObjectStatus } from "../../../../src/core/state/status/status-document.ts";
import { admin, describeReal, freshNamespace } from "../../../support/cluster/real-cluster.ts";
import {
  addressIn,
  configMapManifest,
  deployment,
  idIn,
  manifestFiles,
  service,
} from "../../../support/manifests/kube-manifests.ts";
import { EARLIER_TOOLS } from "../../../support/ownership/earlier-tools.ts";
import { eventually } from "../../../support/runner/eventually.ts";
import { sampleRows } from "../../../support/runner/soak.ts";
import { passUntil } from "../../../support/stack/stack-helpers.ts";
import { openTestStack } from "../../../support/stack/test-stack.ts";

const TEAM_METADATA = { annotations: { team: "red" }, labels: { zone: "a" } };
const DB = {
  ...deployment("db"),
  kind: "StatefulSet",
  spec: { ...objectAt(deployment("db"), "spec"), serviceName: "db" },
};
const WEB = deployment("web", { metadata: TEAM_METADATA });
const SERVICE = service("web");
const SKY = configMapManifest("sky", { colour: "blue", cloud: "white" });
/** The manifests in Git, in the order in which the status lists them. */
const GIT_MANIFESTS = [SKY, WEB, SERVICE, DB];
/**
 * The manifests that the previous deployment tool installed. Git has since dropped the key `old`.
 */
const INSTALLED_MANIFESTS = [
  WEB,
  DB,
  SERVICE,
  configMapManifest("sky", { colour: "blue", cloud: "white", old: "x" }),
];

/** The uids of pods, ReplicaSets and revisions, which a restart would change. */
async function workloadUids(namespace: string): Promise<readonly string[]> {
  const kinds = [
    { apiVersion: "v1", kind: "Pod" },
    { apiVersion: "apps/v1", kind: "ReplicaSet" },
    { apiVersion: "apps/v1", kind: "ControllerRevision" },
  ];
  const lists = await Promise.all(kinds.map(async (kind) => admin().list({ ...kind, namespace })));
  return lists.flat().map(uidOf).toSorted();
}

function metadataKeysOf(object: JsonObject): readonly string[] {
  return ["labels", "annotations"].flatMap((field) =>
    Object.keys(objectAt(object, "metadata", field) ?? {}),
  );
}

/** The message of the `OtherAgent` condition, which names another GitOps agent of the object. */
function otherAgentMessage({ conditions }: ObjectStatus): string {
  return conditions.find(({ type }) => type === "OtherAgent")?.message ?? "";
}

describeReal("Taking over", () => {
  test.each(
    sampleRows(
      EARLIER_TOOLS,
      ({ name }) => name === "kubectl apply" || name.startsWith("Argo CD (server-side"),
    ),
  )(
    "from $name: the plan reports the takeover, no pod restarts, and the tool's tracking metadata and the fields that Git dropped are removed",
    // `displayName` is the tool's name in the `OtherAgent` condition. `trackingKeys` are the keys of its
    // tracking labels and annotations.
    async ({ displayName, manager, trackingKeys, ...tool }) => {
      const namespace = await freshNamespace();
      for (const manifest of INSTALLED_MANIFESTS) {
        await tool.install(namespace, manifest);
      }
      const before = await eventually("the workloads have created their pods", async () => {
        const found = await workloadUids(namespace);
        // Two pods, a ReplicaSet and a ControllerRevision.
        return found.length === 4 ? found : undefined;
      });
      const stack = await openTestStack({ namespace });
      await stack.commit(manifestFiles(...GIT_MANIFESTS));

      const plan = await stack.preview();
      expect(plan.objects.map(({ id, takesOver }) => [id, takesOver?.includes(manager)])).toEqual(
        GIT_MANIFESTS.map((each) => [idIn(namespace, each), true]),
      );
      expect(plan.objects.flatMap(({ restartsPods }) => restartsPods ?? [])).toEqual([
        false,
        false,
      ]);
      const reported = plan.objects.map(otherAgentMessage);
      // For a tool that is not a GitOps agent, there is no condition and `displayName` is empty.
      expect(reported.map((each) => each.split(" manages ")[0])).toEqual(
        GIT_MANIFESTS.map(() => displayName),
      );

      const synced = await stack.sync();
      expect(synced.inSync).toBe(true);
      expect(synced.objects.map(otherAgentMessage).join("")).toBe("");
      expect(await workloadUids(namespace)).toEqual(before);
      const liveObjects = await Promise.all(
        GIT_MANIFESTS.map(async (each) => admin().get(addressIn(namespace, each))),
      );
      expect(
        liveObjects.flatMap(metadataKeysOf).filter((key) => trackingKeys.includes(key)),
      ).toEqual([]);
      expect(objectAt(liveObjects[0], "data")).toEqual({ colour: "blue", cloud: "white" });

      await stack.commit(
        manifestFiles(deployment("web"), configMapManifest("sky", { colour: "blue" })),
      );
      expect((await stack.sync()).inSync).toBe(true);
      const web = await admin().get(addressIn(namespace, WEB));
      expect(metadataKeysOf(web).filter((key) => key === "team" || key === "zone")).toEqual([]);
      const sky = await admin().get(addressIn(namespace, SKY));
      expect(sky["data"]).toEqual({ colour: "blue" });
      expect(textAt(sky, "metadata", "labels", "lockstep.dev/stack")).toBe(stack.name);
      expect(await workloadUids(namespace)).toEqual(before);
    },
  );

  test("the plan predicts whether a take-over replaces pods", async () => {
    const namespace = await freshNamespace();
    const [tool] = EARLIER_TOOLS;
    await tool?.install(namespace, WEB);
    const before = await eventually("the workloads have created their pods", async () => {
      const found = await workloadUids(namespace);
      // A pod and a ReplicaSet.
      return found.length === 2 ? found : undefined;
    });
    const observingStack = await openTestStack({ namespace, config: ["mode: observe"] });
    await observingStack.commit(manifestFiles(WEB));
    const observed = await observingStack.preview();
    expect(observed.objects.map(({ restartsPods }) => restartsPods)).toEqual([false]);
    const stack = await openTestStack({ namespace });
    const newPodSpec = { containers: [{ name: "web", image: "web:1.0.1" }] };
    await stack.commit(
      manifestFiles(deployment("web", { metadata: TEAM_METADATA, pod: newPodSpec })),
    );
    expect((await stack.preview()).objects.map(({ restartsPods }) => restartsPods)).toEqual([true]);
    await stack.sync();
    expect(await workloadUids(namespace)).not.toEqual(before);
  });

  test("another GitOps agent that still writes the object is reported, with the command that suspends it", async () => {
    const namespace = await freshNamespace();
    const flux = EARLIER_TOOLS.find(({ manager }) => manager === "kustomize-controller");
    await flux?.install(namespace, SKY);
    const stack = await openTestStack({ namespace, config: ["mode: observe"] });
    await stack.commit(manifestFiles(SKY));
    const reported =
      "Flux (Kustomization flux-system/apps) manages it; suspend that tool first, or the two will overwrite each other: flux suspend kustomization apps -n flux-system";
    expect((await stack.sync()).objects.map(otherAgentMessage)).toEqual([reported]);

    const enforcingStack = await openTestStack({ reuseFrom: stack, config: [] });
    expect((await enforcingStack.sync()).objects.map(otherAgentMessage)).toEqual([""]);
    await flux?.install(namespace, SKY);
    const laterStatus = await passUntil(
      enforcingStack,
      "the condition is reported",
      ({ objects }) => objects.some((each) => otherAgentMessage(each) !== ""),
    );
    expect(laterStatus.objects.map(otherAgentMessage)).toEqual([
      reported.replace("manages", "still manages"),
    ]);
    expect((await enforcingStack.sync()).inSync).toBe(true);
    const sky = await admin().get(addressIn(namespace, SKY));
    expect(metadataKeysOf(sky).filter((key) => key.includes("fluxcd"))).toEqual([]);
  });
});
