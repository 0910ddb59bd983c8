// Source: `LoadFiles` in pkg/chart/v2/loader, and pkg/cli/values in github.com/helm/helm.

import { mergeValues } from "../../../core/manifests/inputs/values/merge.ts";
import type { HelmSettings } from "../../../core/manifests/render/settings.ts";
import { listDocuments } from "../../../core/manifests/yaml/parser.ts";
import { isJsonObject, type JsonObject, listAt } from "../../../core/model/object/json.ts";
import { type ChartContent, type Release } from "../../../ports/renderer.ts";
import { parseValuesAsync } from "../../../workers/parsing.ts";
import { offload } from "../../../workers/pool.ts";
import { readMappings } from "../build/document.ts";
import { type Sops } from "../sops/sops.ts";
import { type ChartBuild } from "./template.ts";
import { addVersionCounter } from "./version-suffix.ts";

/** Dependencies, which Helm does not record, files with a field of their own, and Lockstep's template. */
const NOT_RECORDED =
  /^(?:charts\/|templates\/(?:z\/){8}|(?:Chart\.(?:yaml|lock)|values\.(?:yaml|schema\.json))$)/;

/** A chart and its values, from the files of its build. */
export async function readChart(
  build: ChartBuild,
  release: Release,
  settings: HelmSettings,
  sops: Pick<Sops, "decrypt">,
): Promise<ChartContent> {
  const { buildPath, valuesPaths } = build;
  const { parameters = [], fileParameters = [] } = settings;
  addVersionCounter(build, release, settings);
  const loaded = await build.inputs.load(sops);
  const files = new Map([...loaded.files, ...loaded.decrypted]);
  function textOf(path: string): string {
    return String(files.get(path) ?? "");
  }
  const others = [...files]
    .filter(([path]) => path.startsWith(`${buildPath}/`))
    .map(([path, bytes]) => ({ name: path.slice(buildPath.length + 1), bytes }))
    .filter(({ name }) => !NOT_RECORDED.test(name))
    .map(({ name, bytes }) => ({ name, data: bytes.toString("base64") }));
  const [metadata = {}] = readMappings("Chart.yaml", textOf(`${buildPath}/Chart.yaml`));
  const dependencies = listAt(metadata, "dependencies").filter(isJsonObject);
  const documents: JsonObject[] = [];
  for (const path of valuesPaths) {
    const text = textOf(path);
    for (const { value } of await offload(text.length, listDocuments, text)) {
      if (isJsonObject(value)) documents.push(value);
    }
  }
  const defaults = textOf(`${buildPath}/values.yaml`);
  return {
    chart: {
      metadata: {
        apiVersion: "v1",
        ...withBoolean(metadata, "deprecated"),
        dependencies: dependencies.map((each) => withBoolean(each, "enabled")),
      },
      templates: others.filter(({ name }) => name.startsWith("templates/")),
      values: (await parseValuesAsync(defaults)) ?? {},
      schema: files.get(`${buildPath}/values.schema.json`)?.toString("base64") ?? null,
      files: others.filter(({ name }) => !name.startsWith("templates/")),
    },
    config: mergeValues(documents, [
      // Helm applies `--set` before `--set-string`.
      ...parameters.toSorted((a, b) => Number(a.forceString ?? 0) - Number(b.forceString ?? 0)),
      ...fileParameters.map(({ name }, index) => ({ name, text: textOf(`values/file-${index}`) })),
    ]),
  };
}

/** Every other scalar of Chart.yaml is a string. */
function withBoolean({ ...mapping }: JsonObject, key: string): JsonObject {
  const value = mapping[key];
  return typeof value === "string"
    ? { ...mapping, [key]: /^(?:true|y|yes|on)$/i.test(value) }
    : mapping;
}
