import type { KustomizeFields, Patch } from "../files/overlay.ts";
import type { CrdPolicy } from "../manifest.ts";

export interface PostRenderer {
  readonly patches?: readonly Patch[] | undefined;
  readonly images?: readonly KustomizeFields[] | undefined;
}

interface Parameter {
  readonly name: string;
  readonly value: string;
  readonly forceString?: boolean | undefined;
}

/** The optional keys of `stacks[].helm` that adjust a render. `config/schema/render.ts` describes them. */
export interface HelmOptions {
  readonly ignoreMissingValuesFiles?: boolean | undefined;
  readonly replacesDefaultValues?: boolean | undefined;
  readonly versionCounter?: boolean | undefined;
  readonly parameters?: readonly Parameter[] | undefined;
  readonly fileParameters?: readonly { readonly name: string; readonly path: string }[] | undefined;
  readonly postRenderers?: readonly PostRenderer[] | undefined;
  readonly postRenderStrategy?: "combined" | "separate" | "nohooks" | undefined;
  readonly crds?:
    | {
        readonly install?: CrdPolicy | undefined;
        readonly upgrade?: CrdPolicy | undefined;
        readonly serverSide?: boolean | undefined;
        readonly skipOtherKinds?: boolean | undefined;
      }
    | undefined;
  readonly templateOnly?: boolean | undefined;
  readonly skipHooks?: boolean | undefined;
  readonly skipSchemaValidation?: boolean | undefined;
  readonly kubeVersion?: string | undefined;
  readonly apiVersions?: readonly string[] | undefined;
}
