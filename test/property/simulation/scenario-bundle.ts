import { fileURLToPath } from "node:url";
import { build } from "vite";
import type { Vite } from "vitest/node";

const SCENARIO = fileURLToPath(new URL("scenario.ts", import.meta.url));

/**
 * Loads the scenario and all its imports as one module. To allow mocking, Vitest resolves an import
 * again at each use. That costs a third of a scenario's time, and nothing is mocked here.
 */
export function bundleScenario(): Vite.Plugin {
  return {
    name: "bundle-story",
    enforce: "pre",
    configureVitest({ experimental_defineCacheKeyGenerator }) {
      // The module cache is keyed by this file's text alone, but the bundle also depends on its
      // imports.
      experimental_defineCacheKeyGenerator(({ id }) => (id === SCENARIO ? false : undefined));
    },
    async load(id) {
      if (id !== SCENARIO) return undefined;
      const { code, map, moduleIds } = await buildScenario();
      for (const file of moduleIds) this.addWatchFile(file);
      return { code, map };
    },
  };
}

async function buildScenario(): Promise<Vite.Rolldown.OutputChunk> {
  const built = await build({
    configFile: false,
    logLevel: "error",
    ssr: { noExternal: true },
    build: { ssr: SCENARIO, write: false, target: "node20", minify: false, sourcemap: true },
  });
  const outputs = Array.isArray(built) ? built : [built];
  const [chunk] = outputs.flatMap((each) => ("output" in each ? each.output[0] : []));
  if (chunk === undefined) throw new Error("no bundle of the story");
  return chunk;
}
