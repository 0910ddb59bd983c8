import { readdirSync } from "node:fs";
import { basename, dirname, isAbsolute, join, relative, resolve } from "node:path";
import { pathToFileURL } from "node:url";
import { build, type Plugin } from "rolldown";
import type { Vite } from "vitest/node";

const ROOT = resolve(import.meta.dirname, "../../..");
/** Worktrees may share `node_modules` by links, and must not run each other's modules. */
const OUTPUT_FOLDER = join(ROOT, "node_modules/.cache/lockstep-modules", basename(ROOT));

/** Keeps `import.meta` pointing at the source file, because data files are found relative to it. */
const sourceLocations: Plugin = {
  name: "source-locations",
  transform: {
    filter: { code: "import.meta." },
    handler: (code, id) => ({
      code: code
        .replaceAll(/import\.meta\.url/g, JSON.stringify(pathToFileURL(id).href))
        .replaceAll(/import\.meta\.dirname/g, JSON.stringify(dirname(id))),
      map: null,
    }),
  },
};

let compiledFiles: Promise<ReadonlySet<string>> | undefined;

/**
 * Compiles the modules that test files import, and lets Node load them directly. Vitest's own
 * loader slows down every call across modules in order to support mocking, which no test uses.
 * Watch mode keeps Vitest's loader, because it needs the import graph.
 */
export function nativeModules(): Vite.Plugin {
  let isWatching = false;
  return {
    name: "native-modules",
    enforce: "pre",
    configureVitest({ vitest }) {
      isWatching = vitest.config.watch;
    },
    async resolveId(specifier, importer) {
      if (isWatching || importer === undefined || !specifier.startsWith(".")) return undefined;
      const file = resolve(dirname(importer), specifier);
      compiledFiles ??= compileModules();
      if (!(await compiledFiles).has(file)) return undefined;
      return join(OUTPUT_FOLDER, relative(ROOT, file).replace(/\.ts$/, ".mjs"));
    },
  };
}

/** Compiles every module that is not a test file, and returns those modules' source paths. */
async function compileModules(): Promise<ReadonlySet<string>> {
  const input = ["src", "simulator", "test"]
    .flatMap((folder) =>
      readdirSync(join(ROOT, folder), { recursive: true, encoding: "utf8" }).map((path) =>
        join(ROOT, folder, path),
      ),
    )
    .filter((file) => file.endsWith(".ts") && !file.endsWith(".test.ts"));
  await build({
    input,
    platform: "node",
    treeshake: false,
    tsconfig: join(ROOT, "tsconfig.json"),
    external: (specifier) => !specifier.startsWith(".") && !isAbsolute(specifier),
    plugins: [sourceLocations],
    output: {
      dir: OUTPUT_FOLDER,
      preserveModules: true,
      preserveModulesRoot: ROOT,
      entryFileNames: "[name].mjs",
      sourcemap: true,
      sourcemapExcludeSources: true,
    },
  });
  return new Set(input);
}
