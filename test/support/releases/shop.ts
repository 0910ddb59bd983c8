import { stringify } from "yaml";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import type { Files } from "../git/git-repository.ts";
import { FORGE_URL } from "./forge-proxy.ts";
import { repositoryOf } from "./site.ts";

export const NAMESPACE = "shop";
export const AGENT_NAMESPACE = "lockstep";

/** What not every release could do. */
export interface Abilities {
  readonly hasCharts: boolean;
  /** Rollbacks, `lockstep history` and children came together. */
  readonly hasRollbacks: boolean;
  readonly hasHelmRecords: boolean;
}

export function configMap(name: string, value: string): string {
  return `apiVersion: v1\nkind: ConfigMap\nmetadata:\n  name: ${name}\ndata:\n  value: "${value}"\n`;
}

export function secret(value: string): string {
  const metadata = { name: "login", labels: { "lockstep.dev/watched-by": "lockstep" } };
  return stringify({ apiVersion: "v1", kind: "Secret", metadata, data: { password: btoa(value) } });
}

interface WorkloadOptions {
  readonly annotations?: JsonObject;
  readonly podAnnotations?: JsonObject;
  readonly envFrom?: readonly JsonObject[];
}

export function deployment(name: string, tag: string, options: WorkloadOptions = {}): string {
  const { annotations, podAnnotations, envFrom } = options;
  const template = {
    metadata: { labels: { app: name }, annotations: podAnnotations },
    spec: { containers: [{ name, image: `${name}:${tag}`, envFrom }] },
  };
  const spec = { selector: { matchLabels: { app: name } }, template };
  const metadata = { name, annotations };
  return stringify({ apiVersion: "apps/v1", kind: "Deployment", metadata, spec }, { lineWidth: 0 });
}

function job(name: string, annotations?: JsonObject): string {
  const pod = { restartPolicy: "Never", containers: [{ name, image: "job:1.0.0" }] };
  const spec = { template: { spec: pod } };
  return stringify({ apiVersion: "batch/v1", kind: "Job", metadata: { name, annotations }, spec });
}

/** The first commit of the stack `shop` alone, which the embedded cluster runs. */
export const SMALL_SHOP: Files = {
  "shop/login.yaml": secret("first-password"),
  "shop/web.yaml": deployment("web", "1.0.0", { envFrom: [{ secretRef: { name: "login" } }] }),
};

/** `api` waits until `db` has rolled out. */
function held(dbTag: string, apiTag: string): Files {
  const annotations = { "lockstep.dev/after": "Deployment.apps/db@rolled-out" };
  return {
    "held/db.yaml": deployment("db", dbTag),
    "held/api.yaml": deployment("api", apiTag, { annotations }),
  };
}

const PLAIN: Files = {
  ...SMALL_SHOP,
  "shop/declined.yaml": configMap("declined", "1"),
  "shop/pending.yaml": configMap("pending", "1"),
  "shop/later.yaml": configMap("later", "1"),
  "shop/cleaned-up.yaml": job("cleaned-up"),
  "shop/announce.yaml": job("announce", { "argocd.argoproj.io/hook": "PostSync" }),
  "shop/built/kustomization.yaml": "configMapGenerator: [{ name: built, literals: [value=1] }]\n",
  "paused/paused.yaml": configMap("paused", "1"),
  ...held("1.0.0", "1.0.0"),
};

const CHARTS: Files = {
  "chart/Chart.yaml": "apiVersion: v2\nname: chart\nversion: 1.0.0\n",
  "chart/values.yaml": "level: 1\n",
  "chart/templates/level.yaml": configMap("level", "{{ .Values.level }}"),
  "chart/templates/generated.yaml": `{{- $old := lookup "v1" "Secret" .Release.Namespace "generated" }}
apiVersion: v1
kind: Secret
metadata:
  name: generated
data:
  random: {{ randAlphaNum 24 | b64enc }}
  looked-up: {{ dig "data" "looked-up" (randAlphaNum 24 | b64enc) $old }}
  url: {{ printf "postgres://app:%s@db.test/shop" (randAlphaNum 16) | b64enc }}
`,
  "chart/templates/store.yaml": deployment("store", "1.0.0", {
    podAnnotations: { "checksum/secret": "CHECKSUM" },
    envFrom: [{ secretRef: { name: "generated" } }],
  }).replace(
    "CHECKSUM",
    '{{ include (print .Template.BasePath "/generated.yaml") . | sha256sum | quote }}',
  ),
  "chart/templates/migrate.yaml": job("migrate", { "helm.sh/hook": "pre-install,pre-upgrade" }),
  "chart/templates/seed.yaml": job("seed", {
    "helm.sh/hook": "post-install",
    "helm.sh/hook-delete-policy": "hook-succeeded",
  }),
  "carried/Chart.yaml": "apiVersion: v2\nname: carried\nversion: 1.0.0\n",
  "carried/templates/helm.yaml": configMap("helm", "{{ .Capabilities.HelmVersion.Version }}"),
};

function child(name: string): string {
  const spec = { source: { path: name } };
  return stringify({ apiVersion: "lockstep.dev/v1", kind: "Stack", metadata: { name }, spec });
}

const FAMILY: Files = {
  "undone/mill.yaml": deployment("mill", "1.0.0"),
  "parent/north.yaml": child("north"),
  "parent/south.yaml": child("south"),
  "north/north.yaml": configMap("north", "1"),
  "south/south.yaml": configMap("south", "1"),
};

/** The three commits of a recording. */
export function commitsOf({ hasCharts, hasRollbacks }: Abilities): readonly [Files, Files, Files] {
  return [
    { ...PLAIN, ...(hasCharts && CHARTS), ...(hasRollbacks && FAMILY) },
    {
      "shop/login.yaml": secret("second-password"),
      ...(hasCharts && { "chart/values.yaml": "level: 2\n" }),
    },
    {
      "paused/paused.yaml": configMap("paused", "2"),
      ...held("broken-2", "2.0.0"),
      ...(hasRollbacks && {
        "undone/mill.yaml": deployment("mill", "broken-2"),
        "north/north.yaml": configMap("north", "2"),
      }),
    },
  ];
}

export function configOf(release: string, abilities: Abilities): JsonObject {
  const { hasCharts, hasRollbacks, hasHelmRecords } = abilities;
  const repository = repositoryOf(release);
  function stack(name: string, settings: JsonObject = {}): JsonObject {
    const url = `${FORGE_URL}/${repository}.git`;
    const source = { url, path: name, username: "lockstep", tokenEnv: "TOKEN" };
    return { name, namespace: NAMESPACE, source, schedule: "* * * * * *", ...settings };
  }
  const pullRequest = { forge: "gitea", api: `${FORGE_URL}/api/v1`, repository, tokenEnv: "TOKEN" };
  const charts = [
    stack("chart", hasHelmRecords ? { helm: { record: true } } : {}),
    stack("carried"),
  ];
  const later = [
    stack("undone", { onFailure: { rollback: true, after: "1s" } }),
    stack("parent", { children: { from: ["lockstep"] } }),
  ];
  return {
    cluster: { name: "test", connect: "kubeconfig", kubeconfig: "kubeconfig" },
    agent: { namespace: AGENT_NAMESPACE },
    stacks: [
      stack("shop", { secrets: { window: "0s" }, reports: { every: "1s", pullRequest } }),
      stack("paused"),
      stack("held"),
      ...(hasCharts ? charts : []),
      ...(hasRollbacks ? later : []),
    ],
  };
}

/** The same configuration for the embedded cluster, with only `SMALL_SHOP`. */
export function embeddedConfigOf(release: string): JsonObject {
  const url = `${FORGE_URL}/${repositoryOf(release)}.git`;
  const source = { url, branch: "small", path: "shop", username: "lockstep", tokenEnv: "TOKEN" };
  return {
    cluster: { name: "demo", connect: "embedded", embedded: { podStart: "40ms" } },
    agent: { namespace: AGENT_NAMESPACE, workDir: "embedded" },
    stacks: [{ name: "shop", namespace: "default", source }],
  };
}
