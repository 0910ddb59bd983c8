import { hash } from "node:crypto";
import type { RenderedFile } from "../../../../src/core/manifests/render/rendered-file.ts";
import { type JsonObject, textAt } from "../../../../src/core/model/object/json.ts";
import type { Renderer } from "../../../../src/ports/renderer.ts";
import { releaseNumberOf } from "./cluster.ts";

const ORIGIN = { isBuilt: true, hasExternalInputs: true, isInRelease: true } as const;

const LOOKUP = { apiVersion: "v1", kind: "ConfigMap", namespace: "web", name: "lineage" };

/**
 * Stands for Helm. It renders the files of `web` as they are, and adds:
 * - the Secret `login`, with a password that differs in each render;
 * - the ConfigMap `lineage`, which looks itself up, and so differs before and after the release's rollout;
 * - the Job `migrate`, a hook that runs before each install and upgrade.
 */
export class SimChart {
  #renderCount = 0;

  /** @param beforeLookup Delays a render of this `Release.number`. */
  openRenderer(beforeLookup: (release: string) => Promise<void>): Renderer {
    return {
      markers: ["Chart.yaml"],
      identifyTools: async () => "helm",
      prepare: async (chart, { entries, source }) => {
        const templates = (await entries()).filter(
          ({ path }) => path.startsWith("web/") && path !== chart.path,
        );
        const key = templates.map(({ oid }) => oid).join();
        return {
          key,
          chartKey: key,
          accessedPaths: new Set(["web"]),
          run: async (release) => {
            const files = await Promise.all(
              templates.map(async ({ path, oid }) => {
                const text = Buffer.from(await source.readBytes(oid)).toString();
                return { ...ORIGIN, path, text };
              }),
            );
            const number = String(releaseNumberOf(JSON.parse(files[0]?.text ?? "{}")));
            await beforeLookup(number);
            const [found] = (await release?.lookups?.read(LOOKUP)) ?? [];
            return [
              ...files,
              this.#renderLogin(),
              renderLineage(number, found),
              renderHook(number),
            ];
          },
        };
      },
    };
  }

  #renderLogin(): RenderedFile {
    this.#renderCount += 1;
    return {
      ...ORIGIN,
      path: "web/login.yaml",
      text: loginText(hash("sha1", String(this.#renderCount)).slice(0, 12)),
      pinnedTexts: [loginText("q".repeat(12)), loginText("z".repeat(12))],
    };
  }
}

function loginText(password: string): string {
  const data = { password: btoa(password) };
  return JSON.stringify({ apiVersion: "v1", kind: "Secret", metadata: { name: "login" }, data });
}

/** The values are annotations, because the agent takes looked-up `data` for values that the chart preserves. */
function renderLineage(release: string, found: JsonObject | undefined): RenderedFile {
  const previous = textAt(found, "metadata", "annotations", "release") ?? "none";
  const metadata = { name: LOOKUP.name, annotations: { release, previous } };
  const text = JSON.stringify({ apiVersion: "v1", kind: "ConfigMap", metadata });
  return { ...ORIGIN, path: "web/lineage.yaml", text };
}

function renderHook(release: string): RenderedFile {
  const annotations = { release, "helm.sh/hook": "pre-install,pre-upgrade" };
  const pod = { restartPolicy: "Never", containers: [{ name: "migrate", image: "migrate" }] };
  const text = JSON.stringify({
    apiVersion: "batch/v1",
    kind: "Job",
    metadata: { name: "migrate", annotations },
    spec: { template: { spec: pod } },
  });
  return { ...ORIGIN, path: "web/migrate.yaml", text };
}
