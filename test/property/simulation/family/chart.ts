import { hash } from "node:crypto";
import type { RenderedFile } from "../../../../src/core/manifests/render/rendered-file.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";

const ORIGIN = { isBuilt: true, hasExternalInputs: true, isInRelease: true } as const;

/**
 * Stands for Helm. It renders the files of `web` as they are, and adds the Secret `login` with a
 * password that differs in each render.
 */
export function openChartRenderer(): Renderer {
  let renders = 0;
  function renderLogin(): RenderedFile {
    renders += 1;
    return {
      ...ORIGIN,
      path: "web/login.yaml",
      text: loginText(hash("sha1", String(renders)).slice(0, 12)),
      pinnedTexts: [loginText("q".repeat(12)), loginText("z".repeat(12))],
    };
  }
  return {
    markers: ["Chart.yaml"],
    identifyTools: async () => "helm",
    async prepare(chart, { entries, source }) {
      const templates = (await entries()).filter(
        ({ path }) => path.startsWith("web/") && path !== chart.path,
      );
      const key = templates.map(({ oid }) => oid).join();
      return {
        key,
        chartKey: key,
        accessedPaths: new Set(["web"]),
        async run() {
          const files = templates.map(async ({ path, oid }) => {
            const text = Buffer.from(await source.readBytes(oid)).toString();
            return { ...ORIGIN, path, text };
          });
          return [...(await Promise.all(files)), renderLogin()];
        },
      };
    },
  };
}

function loginText(password: string): string {
  const data = { password: btoa(password) };
  return JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata: { name: "login" }, data });
}
