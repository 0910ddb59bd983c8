import { textAt } from "../../../src/core/model/object/json.ts";
import type { ObjectStatus } from "../../../src/core/state/status/status-document.ts";
import type { ObjectAddress } from "../cluster/kube-client.ts";
import { admin } from "../cluster/real-cluster.ts";
import { label } from "../kubectl/metadata-commands.ts";
import { addressIn, configMapManifest, idIn, manifestFiles } from "../manifests/kube-manifests.ts";
import { patchAsForeignManager } from "../ownership/protected-fields.ts";
import { openTestStack, type TestStack, type TestStackOptions } from "../stack/test-stack.ts";
import { untilWatchDelivers } from "../stack/until-watch-delivers.ts";

/** The ConfigMap on which tests set the skip label. */
export const SKY = configMapManifest("sky", { colour: "blue" });
const SEA = configMapManifest("sea", { colour: "green" });
export const GREY_SKY = configMapManifest("sky", { colour: "grey" });
export const SKIP_LABEL = "lockstep.dev/skip-reconciliation";
export const SKIP_UNTIL_ANNOTATION = "lockstep.dev/skip-until";

/** A stack in sync with two ConfigMaps. */
export async function openSkyStack(options: TestStackOptions = {}): Promise<TestStack> {
  const stack = await openTestStack(options);
  await stack.commit(manifestFiles(SKY, SEA));
  await stack.sync();
  return stack;
}

export function skyTarget({ namespace }: TestStack): ObjectAddress {
  return addressIn(namespace, SKY);
}

export async function colourOf(stack: TestStack): Promise<string | undefined> {
  return textAt(await admin().get(skyTarget(stack)), "data", "colour");
}

/**
 * Sets the skip label as one user and changes the colour as another. Waits until the agent's watch
 * has seen both.
 */
export async function skipAndEditColour(
  stack: TestStack,
  ...labelAssignments: readonly string[]
): Promise<void> {
  await label(
    skyTarget(stack),
    ...(labelAssignments.length === 0 ? [`${SKIP_LABEL}=true`] : labelAssignments),
  );
  await patchAsForeignManager(skyTarget(stack), { data: { colour: "red" } });
  await untilWatchDelivers(stack, skyTarget(stack));
}

/** The time `seconds` from now, in RFC 3339 format. */
export function inSeconds(seconds: number): string {
  return `${new Date(Date.now() + seconds * 1000).toISOString().slice(0, 19)}Z`;
}

export function skyStatus(stack: TestStack): ObjectStatus | undefined {
  return stack.object(idIn(stack.namespace, SKY));
}

export function conditionMessages(stack: TestStack, type: string): readonly string[] {
  const conditions = skyStatus(stack)?.conditions ?? [];
  return conditions.filter((each) => each.type === type).map(({ message }) => message);
}

export async function removeSkyFromGit(stack: TestStack): Promise<void> {
  await stack.commit({ "configmap-sky.yaml": null }, "Drop it");
}
