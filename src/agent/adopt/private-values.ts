import { memoize } from "../../core/base/memoize.ts";
import type { SecretValues } from "../../core/inputs/secret-values.ts";
import type { Manifest } from "../../core/manifest/manifest.ts";
import { PrivateValues } from "../../core/offer/private-values.ts";
import type { InputOptions } from "../source/inputs.ts";
import type { SourceTracker } from "../source/tracker.ts";

/** The private values of a stack's active revision. */
export function privateValuesOf({
  desired,
  inputs,
}: Pick<SourceTracker, "desired" | "inputs">): PrivateValues {
  return collect(desired?.manifests ?? [], inputs.secrets, inputs.applied);
}

const collect = memoize(
  (manifests: readonly Manifest[], secrets: SecretValues, { variables }: InputOptions) => {
    const values = variables?.ok === true ? variables.value?.values : undefined;
    return new PrivateValues(manifests, secrets, Object.values(values ?? {}));
  },
);
