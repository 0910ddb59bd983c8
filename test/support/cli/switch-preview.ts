import { previewSwitch } from "../../../src/cli/commands/switch/preview.ts";
import { withSelectedStacks } from "../../../src/cli/context/children/selection.ts";
import { Invocation } from "../../../src/cli/invocation/invocation.ts";
import { folderOf } from "../../../src/core/manifests/files/source-tree.ts";
import { type JsonObject, textAt } from "../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../src/ports/renderer.ts";
import { application } from "../agent/argocd-parent.ts";
import { CHART_RENDERER, SOURCE_WITH_CHARTS } from "../agent/chart-renderer.ts";
import { runParent } from "../agent/child-stacks.ts";
import { runFakeManager } from "../agent/fake-manager.ts";
import { PLAIN_RENDERERS } from "../agent/plain-renderers.ts";
import { chartRepository, helmRelease, yamlOf } from "../agent/tool-repository.ts";
import { kustomization } from "../stack/flux-objects.ts";
import { runOnFamily } from "./family-command.ts";

/** A chart whose only template is its value `text`. */
const TEXT_CHART: Renderer = {
  ...CHART_RENDERER,
  async prepare({ path }, { helm }) {
    const text = textAt(helm.values, "text") ?? "";
    const file = { path: `${folderOf(path)}/templates/all.yaml`, text, isBuilt: true };
    return {
      key: text,
      accessedPaths: new Set(),
      run: async () => [{ ...file, hasExternalInputs: true }],
    };
  },
};
const renderers = [TEXT_CHART, ...PLAIN_RENDERERS];

export interface App {
  readonly kind: "Kustomization" | "HelmRelease" | "Application";
  readonly name?: string;
  readonly spec?: JsonObject;
  readonly metadata?: JsonObject;
  readonly objects?: readonly JsonObject[];
}

export function configMap(name: string, metadata: JsonObject = {}, data: JsonObject = { x: "1" }) {
  return {
    apiVersion: "v1",
    kind: "ConfigMap",
    metadata: { name, namespace: "shop", ...metadata },
    data,
  };
}

export function podOwner(
  kind: "Deployment" | "Job",
  name: string,
  metadata: JsonObject = {},
  image = "web:1",
) {
  const labels = { app: name };
  const template = { metadata: { labels }, spec: { containers: [{ name: "main", image }] } };
  return {
    apiVersion: kind === "Job" ? "batch/v1" : "apps/v1",
    kind,
    metadata: { name, namespace: "shop", ...metadata },
    spec: kind === "Job" ? { template } : { selector: { matchLabels: labels }, template },
  };
}

/** The files that declare the application in `clusters/prod`, and those of its objects. */
export function filesOf(app: App): Record<string, string> {
  const { kind, name = "web", spec = {}, metadata = {}, objects = [configMap(name)] } = app;
  const [declaration, text] = [`clusters/prod/${name}.yaml`, yamlOf(...objects)];
  if (kind === "HelmRelease") {
    const release = helmRelease(name, { values: { text }, ...spec });
    return {
      [declaration]: yamlOf(release),
      "clusters/prod/charts.yaml": yamlOf(chartRepository()),
    };
  }
  const finalizers = ["resources-finalizer.argocd.argoproj.io"];
  return {
    [declaration]:
      kind === "Application"
        ? application(name, spec, { finalizers, ...metadata })
        : yamlOf(kustomization(name, spec, metadata)),
    [`${name}/all.yaml`]: text,
  };
}

/** Runs the parent `prod` with these applications, on a cluster that has the `live` objects. */
export async function runApps(
  apps: readonly App[],
  { children = {}, ...settings }: JsonObject & { readonly children?: JsonObject } = {},
  live: readonly JsonObject[] = [],
) {
  const manager = runFakeManager();
  manager.hooks.renderers = renderers;
  for (const each of live) manager.cluster.put(each);
  const from = [apps[0]?.kind === "Application" ? "argocd" : "flux"];
  const agent = await runParent(
    Object.assign({}, ...apps.map(filesOf)),
    { source: SOURCE_WITH_CHARTS, children: { from, ...children }, ...settings },
    manager,
  );
  return {
    ...agent,
    command: async (line: string) => runOnFamily(agent, line, { renderers }),
    /** Previews the switch of the named stacks, or of all. */
    async preview({ names, showsAll }: { names?: readonly string[]; showsAll?: boolean } = {}) {
      const previews: Awaited<ReturnType<typeof previewSwitch>>[] = [];
      const { stderr } = await runOnFamily(agent, "plan", {
        renderers,
        run: async (command, context) =>
          withSelectedStacks(command, { git: {}, readsState: true }, context, async (loaded) => {
            const invocation = new Invocation(command, loaded, context);
            const all = loaded.stacks.map(({ name }) => name);
            previews.push(await previewSwitch(invocation, names ?? all, showsAll));
            return 0;
          }),
      });
      const [preview] = previews;
      if (preview === undefined) throw new Error(stderr);
      return { ...preview.document, text: preview.text };
    },
  };
}
