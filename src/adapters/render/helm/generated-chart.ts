import type { RenderedFile } from "../../../core/manifests/render/rendered-file.ts";
import type { Builder } from "../build/builder.ts";
import { BuildInputs } from "../build/inputs.ts";
import { HELM } from "./program.ts";

/**
 * Renders a chart that Lockstep generated to evaluate Go templates. Helm gets no cluster, network
 * or environment.
 */
export async function renderGeneratedChart(
  builder: Builder,
  files: ReadonlyMap<string, string>,
  where: string,
): Promise<RenderedFile> {
  const inputs = new BuildInputs(where);
  for (const [path, text] of files) inputs.addText(path, text);
  return builder.build({
    where,
    program: await builder.find(HELM, where),
    args: ["template", "generated", "./chart", "--values=values.json"],
    inputs,
    hasTemplates: true,
  });
}
