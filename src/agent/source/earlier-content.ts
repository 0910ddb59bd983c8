import { dequal } from "dequal";
import type { StackConfig } from "../../core/config/agent-config.ts";
import { hasFloatingVersion } from "../../core/manifests/render/published-chart.ts";
import { SourceError, tolerate } from "../../core/model/base/errors.ts";
import type { EarlierContent } from "../changes/tracker.ts";
import type { StackSetup } from "../runtime/setup.ts";
import { checkOutSettingsOf } from "./checkout.ts";
import { InputSources } from "./input-sources.ts";
import type { InputOptions, StackInputs } from "./inputs.ts";
import type { ReleaseRenderer } from "./release-renderer.ts";
import type { RevisionLoader } from "./revision-loader.ts";

interface Deps {
  readonly inputs: Pick<StackInputs, "current" | "find">;
  readonly loader: Pick<RevisionLoader, "readStored">;
  readonly renderer: Pick<ReleaseRenderer, "checkOutToCompare">;
}

/** Gives the log of changes what a stack was at an earlier commit. */
export function openEarlierContent(
  { config, ports }: Pick<StackSetup, "config" | "ports">,
  { inputs, loader, renderer }: Deps,
): EarlierContent {
  /** `undefined` if they name another source or account, or a range of which no version is known. */
  async function readInputsOf(settings: StackConfig): Promise<InputOptions | undefined> {
    const { current } = inputs;
    if (settings === config) return current;
    const [a, b] = [settings, config].map((each) => [each.source, each.serviceAccount]);
    const { chart } = dequal(settings.helm.chart, config.helm.chart) ? current.helm : settings.helm;
    if (!dequal(a, b) || hasFloatingVersion(chart)) return undefined;
    const helm = { ...settings.helm, chart, unpinned: current.helm.unpinned };
    const resolved = await new InputSources(settings, ports.cluster).read(helm);
    return { ...current, ...checkOutSettingsOf(settings), ...resolved };
  }
  return {
    readStored: async (at) => (await loader.readStored(at))?.checkout,
    async render(at, settings) {
      const { invalid } = settings.parent ?? {};
      if (invalid && settings !== config) return { problems: invalid.problems };
      const options = await (at.inputs === undefined
        ? readInputsOf(settings)
        : inputs.find(at.inputs));
      const render = options && renderer.checkOutToCompare(at.commit, options);
      const result = await render?.catch(tolerate(SourceError));
      if (result?.ok === true) return result.value;
      return result?.retryAtMs === undefined ? result : undefined;
    },
  };
}
