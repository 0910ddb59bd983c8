import { onTestFinished } from "vitest";
import {
  POLICY_KIND,
  POLICY_VERSIONS,
  userPolicyOf,
} from "../../../src/core/config/install/user-policy.ts";
import { CONTROL_KEYS } from "../../../src/core/model/base/control-keys.ts";
import { listAt, objectAt, textAt } from "../../../src/core/model/object/json.ts";
import { annotationOf } from "../../../src/core/model/object/live-object.ts";
import { eventually } from "../runner/eventually.ts";
import { type ObjectAddress, objectAddressOf } from "./kube-client.ts";
import { admin } from "./real-cluster.ts";

/**
 * Installs the policy of `install --record-users` for the namespace of `target`, which Lockstep must
 * have applied. It is in effect on return, and is removed after the test.
 *
 * @returns a function that removes it earlier.
 */
export async function recordUsers(target: ObjectAddress): Promise<() => Promise<void>> {
  const { namespace = "" } = target;
  const settings = { version: await readServedVersion(), manager: "lockstep" };
  const [policy = {}, binding = {}] = userPolicyOf({ name: namespace }, settings);
  const namespaceSelector = { matchLabels: { "kubernetes.io/metadata.name": namespace } };
  const spec = { ...objectAt(binding, "spec"), matchResources: { namespaceSelector } };
  async function isInEffect(): Promise<boolean> {
    const merge = { metadata: { labels: { probe: "1" } } };
    const result = await admin().patch(
      target,
      { merge },
      { fieldManager: "probe", isDryRun: true },
    );
    return annotationOf(result, CONTROL_KEYS.lastEdit)?.includes('"probe"') === true;
  }
  onTestFinished(async () => {
    await admin().delete(objectAddressOf(binding));
    await admin().delete(objectAddressOf(policy));
  });
  await admin().create(policy);
  await admin().create({ ...binding, spec });
  await eventually("the policy is in effect", isInEffect);
  return async () => {
    await admin().delete(objectAddressOf(binding));
    await eventually("the policy is gone", async () => !(await isInEffect()));
  };
}

async function readServedVersion(): Promise<string> {
  for (const version of POLICY_VERSIONS) {
    const path = `/apis/${POLICY_KIND.group}/${version}`;
    const resources = listAt((await admin().request({ method: "GET", path })).body, "resources");
    if (resources.some((each) => textAt(each, "kind") === POLICY_KIND.kind)) return version;
  }
  throw new Error(`The control plane does not serve ${POLICY_KIND.kind}`);
}
