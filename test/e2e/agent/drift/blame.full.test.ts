import { expect, test } from "vitest";
import { blameObject } from "../../../../src/agent/operations/blame.ts";
import { renderBlame } from "../../../../src/cli/commands/blame.ts";
import { renderJson } from "../../../../src/cli/output/document.ts";
import { PLAIN } from "../../../../src/cli/terminal/palette.ts";
import type { Json, JsonObject } from "../../../../src/core/model/object/json.ts";
import { type ObjectAddress } from "../../../support/cluster/kube-client.ts";
import { admin, describeReal } from "../../../support/cluster/real-cluster.ts";
import { checkSchema } from "../../../support/documents/check-schema.ts";
import {
  passUntilInSync,
  scale,
  syncWithAutoscaler,
  web,
} from "../../../support/drift/unmanaged-path-fixture.ts";
import {
  addressIn,
  configMapManifest,
  manifestFiles,
} from "../../../support/manifests/kube-manifests.ts";
import { openTestStack, type TestStack } from "../../../support/stack/test-stack.ts";
import { untilWatchDelivers } from "../../../support/stack/until-watch-delivers.ts";

/** The lines that `blame` prints for an object, without ages. */
async function blameLines(stack: TestStack, manifest: JsonObject): Promise<readonly string[]> {
  const { name } = addressIn(stack.namespace, manifest);
  const id = { ...idParts(manifest), namespace: stack.namespace, name };
  const result = await blameObject(stack.reconciler, id);
  if (result.kind !== "found") throw new Error(`blame answers ${result.kind}`);
  checkSchema("blame", renderJson(result.blame));
  const text = renderBlame(result.blame, { nowMs: Date.now(), palette: PLAIN });
  return text.split("\n").map((line) => line.trim().replaceAll(/ +/g, " "));
}

function idParts({ apiVersion = "", kind = "" }: JsonObject): { group: string; kind: string } {
  const [group = "", version] = asString(apiVersion).split("/");
  return { group: version === undefined ? "" : group, kind: asString(kind) };
}

function asString(value: Json): string {
  return typeof value === "string" ? value : "";
}

async function edit(stack: TestStack, target: ObjectAddress, data: JsonObject): Promise<void> {
  await admin().patch(target, { merge: { data } }, { fieldManager: "painter" });
  await untilWatchDelivers(stack, target);
}

describeReal("Blame", () => {
  test("an unmanaged path shows why it is unmanaged, regardless of its owner", async () => {
    const stack = await openTestStack({ config: ['ignore: [{ path: "/metadata/labels/tier" }]'] });
    await syncWithAutoscaler(stack);
    await passUntilInSync(stack);
    const target = addressIn(stack.namespace, web());
    await scale(target, 5);
    await admin().patch(
      target,
      { merge: { metadata: { labels: { tier: "z" } } } },
      { fieldManager: "anna" },
    );
    await untilWatchDelivers(stack, target);
    const lines = await blameLines(stack, web());
    const hpa = `HorizontalPodAutoscaler.autoscaling/${stack.namespace}/web`;
    // The server records no owner when an unowned field is scaled. In this output, "released" means
    // that Lockstep does not manage the field.
    expect(lines).toContain(`(no owner) spec.replicas = 5 (unmanaged: ${hpa} sets it; Git says 2)`);
    expect(lines.find((line) => line.includes("labels.tier"))).toMatch(
      /^anna Update \S+ metadata\.labels\.tier = "z" \(unmanaged because of a rule \(ignore \/metadata\/labels\/tier\); Git says "a"\)$/,
    );
  });

  test("a pending change in Git is not blamed on the owner of the applied value", async () => {
    const stack = await openTestStack();
    const appliedCommit = await stack.commit(
      manifestFiles(configMapManifest("sea", { sky: "blue", deep: "9" })),
    );
    await passUntilInSync(stack);
    const target = addressIn(stack.namespace, configMapManifest("sea", {}));
    await edit(stack, target, { deep: "11" });
    await stack.commit(
      manifestFiles(configMapManifest("sea", { sky: "red", deep: "10" })),
      "Not synced",
    );
    const [heading, ...lines] = await blameLines(stack, configMapManifest("sea", {}));
    expect(heading).toMatch(new RegExp(`applied at ${appliedCommit.slice(0, 7)}$`));
    expect(lines.find((line) => line.includes("data.sky"))).toMatch(
      /^lockstep Apply \S+ data\.sky = "blue"$/,
    );
    expect(lines.find((line) => line.includes("data.deep"))).toMatch(
      /^painter Update \S+ data\.deep = "11" \(foreign: Git sets it; Git says "9"\)$/,
    );
    expect(lines.find((line) => line.includes("revision"))).toMatch(/\(Lockstep metadata\)$/);
  });

  test("if the applied commit is unavailable, blame uses the newest one and reports that", async () => {
    const stack = await openTestStack();
    await stack.commit(manifestFiles(configMapManifest("sea", { sky: "blue" })));
    await passUntilInSync(stack);
    const newest = await stack.commit(
      manifestFiles(configMapManifest("sea", { sky: "red" })),
      "Not synced",
    );
    const unknownRevisionPatch = {
      metadata: { annotations: { "lockstep.dev/revision": "f".repeat(40) } },
    };
    await admin().patch(addressIn(stack.namespace, configMapManifest("sea", {})), {
      merge: unknownRevisionPatch,
    });
    const [heading, ...lines] = await blameLines(stack, configMapManifest("sea", {}));
    expect(heading).toMatch(
      new RegExp(`applied at fffffff, compared with Git at ${newest.slice(0, 7)}$`),
    );
    expect(lines.find((line) => line.includes("data.sky"))).toContain('Git says "red"');
  });
});
