import { posix } from "node:path";
import type { SelectedFile } from "../../../core/manifests/files/selection.ts";
import { folderOf } from "../../../core/manifests/files/source-tree.ts";
import type { Capabilities } from "../../../core/manifests/render/api-use.ts";
import type { RenderContext, Renderer, RenderJob } from "../../../ports/renderer.ts";
import type { Builder } from "../build/builder.ts";
import { BuildInputs, REPOSITORY_FOLDER } from "../build/inputs.ts";
import { CommitFileSystem } from "../build/tree.ts";
import { assumeCapabilities, HELM, withCapabilityOverrides } from "../helm/program.ts";
import { RemoteInputs, type RemoteTools } from "../remote/remote-inputs.ts";
import { Collector, KUSTOMIZATION_NAMES } from "./collector.ts";
import { buildCommandOf, KUSTOMIZE } from "./program.ts";

interface Tools extends RemoteTools {
  readonly builder: Builder;
}

/** Builds a folder with `kustomize build`, or else with `kubectl kustomize`. */
export function kustomizeRenderer(tools: Tools): Renderer {
  return {
    markers: KUSTOMIZATION_NAMES,
    prepare: async (file, context) => prepare(file, context, tools),
  };
}

async function prepare(
  { path: where, overlay }: SelectedFile,
  context: RenderContext,
  tools: Tools,
): Promise<RenderJob> {
  const { builder } = tools;
  const tree = new CommitFileSystem(await context.entries(), context.source);
  const inputs = new BuildInputs(where, context.secrets, context.isDeferrable);
  const root = { tree, mount: REPOSITORY_FOLDER, path: folderOf(where) };
  await tree.enter(root.path, where);
  const collector = new Collector(inputs, new RemoteInputs(tools, context));
  const { hasCharts, hasRemotes, includedPaths } = await collector.collect(
    root,
    where,
    overlay,
    context.conventions,
  );
  const hasExternalInputs = hasRemotes || overlay !== undefined;
  const { kubeVersion, apiVersions } = hasCharts ? await readCapabilities(context) : {};
  const buildFlags = [
    posix.join(REPOSITORY_FOLDER, root.path),
    "--load-restrictor=LoadRestrictionsRootOnly",
    ...(hasCharts ? ["--enable-helm", `--helm-kube-version=${kubeVersion}`] : []),
  ];
  return {
    key: inputs.digest([...buildFlags, String(hasExternalInputs)]),
    apiVersions,
    includedPaths,
    accessedPaths: tree.accessedPaths,
    async run() {
      const program = await builder.find(KUSTOMIZE, where);
      const args = [
        buildCommandOf(program),
        ...buildFlags,
        ...(apiVersions ?? []).map((each) => `--helm-api-versions=${each}`),
        ...(hasCharts ? [`--helm-command=${await builder.find(HELM, where)}`] : []),
      ];
      const file = await builder.build({ where, program, args, inputs, hasTemplates: hasCharts });
      return [hasExternalInputs ? { ...file, hasExternalInputs } : file];
    },
  };
}

async function readCapabilities(context: RenderContext): Promise<Capabilities> {
  return withCapabilityOverrides(
    (await context.capabilities()) ?? assumeCapabilities(context.assumedApiVersions),
    context.helm,
  );
}
