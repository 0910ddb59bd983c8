import { stringify } from "yaml";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import { fluxObject, kustomization } from "../../support/stack/flux-objects.ts";
import { GENERATED_SECRET } from "../recording.ts";
import { versionOf } from "./charts.ts";

export const PARENT = { name: "fleet", path: "clusters/soak" };

/** A child stack, as Git describes it at one commit. */
export interface App {
  readonly namespace: string;
  readonly renderer: "plain" | "kustomize" | "helm";
  /** Whether a Flux object declares the child, rather than a Stack document. */
  readonly isFlux: boolean;
  /** Whether its chart comes from a Helm repository. The copy in Git is what the judge renders. */
  readonly isPublished: boolean;
  readonly hasHooks: boolean;
  /** Whether it has a PersistentVolumeClaim. */
  readonly hasClaim: boolean;
  readonly hasSops: boolean;
  /** Whether it has `onFailure.rollback`. */
  readonly rollsBack: boolean;
  /** Whether the child is in Git. */
  readonly isDeclared: boolean;
  /** How many times the child has been renamed. */
  readonly renames: number;
  readonly minorVersion: number;
  /** The number in the name of the ConfigMap that the Deployment `api` uses. */
  readonly settings: number;
  /** The numbers in the names of the ConfigMaps that nothing uses. */
  readonly extras: readonly number[];
  /** The text of an encrypted Secret. */
  readonly credentials?: string;
  readonly defect?: "invalid-file" | "invalid-parent" | "unready-db" | "failing-hook" | undefined;
}

/**
 * The initial state of the child with this number. Any ten consecutive children cover all the
 * combinations that the soak run tests.
 */
export function firstApp(number: number): App {
  const variant = number % 10;
  const renderer = variant < 3 ? "plain" : "kustomize";
  return {
    namespace: `app-${String(number).padStart(2, "0")}`,
    renderer: variant < 6 ? renderer : "helm",
    isFlux: [0, 5, 9].includes(variant),
    isPublished: variant === 8,
    hasHooks: [1, 4].includes(variant) || variant >= 6,
    hasClaim: [2, 7].includes(variant),
    hasSops: [0, 1, 3].includes(variant),
    rollsBack: [2, 3].includes(variant),
    isDeclared: true,
    renames: 0,
    minorVersion: 500,
    settings: 0,
    extras: [0],
  };
}

export function stackNameOf({ namespace, renderer, isFlux, renames }: App): string {
  if (isFlux) return renderer === "helm" ? `${namespace}-helm` : namespace;
  return renames === 0 ? namespace : `${namespace}-r${renames}`;
}

export function imageTagOf({ minorVersion }: App): string {
  return `1.${minorVersion}.0`;
}

const INVALID_YAML = "kind: [ConfigMap\n";

/** All files of the repository, by path. */
export function filesOf(
  apps: readonly App[],
  url: string,
  chartsUrl: string,
): Record<string, string> {
  const source = fluxObject("GitRepository", "flux-system", { url, ref: { branch: "main" } });
  const files = { [`${PARENT.path}/source.yaml`]: yamlOf(source) };
  for (const app of apps.filter((each) => each.isDeclared)) {
    files[`${PARENT.path}/${app.namespace}.yaml`] = yamlOf(declarationOf(app, chartsUrl));
    if (app.defect === "invalid-parent") files[`${PARENT.path}/broken.yaml`] = INVALID_YAML;
    for (const [name, text] of Object.entries(folderOf(app))) {
      files[`apps/${app.namespace}/${name}`] = text;
    }
  }
  return files;
}

function yamlOf(...objects: readonly JsonObject[]): string {
  // Kubernetes reads YAML 1.1, in which "on" and "off" need quotes.
  const options = { aliasDuplicateObjects: false, lineWidth: 0, version: "1.1" } as const;
  return objects.map((each) => stringify(each, options)).join("---\n");
}

function declarationOf(app: App, chartsUrl: string): JsonObject {
  const { namespace, renderer, isFlux, isPublished, hasSops, rollsBack } = app;
  const path = `apps/${namespace}`;
  if (!isFlux) {
    const chart = isPublished && {
      chart: { repository: chartsUrl, name: "app", version: versionOf(folderOf(app)) },
    };
    const helm = renderer === "helm" && { helm: { releaseName: namespace, ...chart } };
    const source = { path: isPublished ? `${path}/values.yaml` : path };
    const onFailure = rollsBack && { onFailure: { rollback: true, after: "5s" } };
    return {
      apiVersion: "lockstep.dev/v1",
      kind: "Stack",
      metadata: { name: stackNameOf(app) },
      spec: { namespace, source, ...helm, ...onFailure },
    };
  }
  if (renderer !== "helm") {
    return kustomization(namespace, { path, ...(hasSops && { decryption: { provider: "sops" } }) });
  }
  const sourceRef = { kind: "GitRepository", name: "flux-system", namespace: "flux-system" };
  const spec = { interval: "10m", chart: { spec: { chart: path, sourceRef } } };
  return fluxObject("HelmRelease", `${namespace}/${namespace}`, spec);
}

export function folderOf(app: App): Record<string, string> {
  const version = imageTagOf(app);
  const tag = { plain: version, kustomize: "0.0.0", helm: "{{ .Values.version }}" }[app.renderer];
  const manifests = {
    "objects.yaml": yamlOf(...objectsOf(app, tag)),
    ...(app.hasHooks && { "hooks.yaml": yamlOf(...hooksOf(app, version)) }),
    ...(app.credentials !== undefined && { "credentials.yaml": app.credentials }),
    ...(app.defect === "invalid-file" && { "broken.yaml": INVALID_YAML }),
  };
  if (app.renderer === "plain") return manifests;
  if (app.renderer === "kustomize") {
    const images = ["db", "api"].map((name) => ({ name, newTag: version }));
    const resources = Object.keys(manifests);
    return { ...manifests, "kustomization.yaml": yamlOf({ resources, images }) };
  }
  return {
    "Chart.yaml": yamlOf({ apiVersion: "v2", name: "app", version: "1.0.0" }),
    "values.yaml": yamlOf({ version }),
    "templates/password.yaml": passwordTemplateOf(app),
    ...Object.fromEntries(
      Object.entries(manifests).map(([name, text]) => [`templates/${name}`, text]),
    ),
  };
}

/** Some charts keep their password through `lookup`. The others rely on Lockstep to keep it. */
function passwordTemplateOf({ namespace, hasClaim, isFlux }: App): string {
  const random = "randAlphaNum 24 | b64enc";
  const lookupCall = `lookup "v1" "Secret" "${namespace}" "${GENERATED_SECRET}"`;
  const password =
    hasClaim || isFlux ? `dig "data" "password" (${random}) (${lookupCall})` : random;
  const metadata = { name: GENERATED_SECRET, namespace };
  return `${yamlOf({ apiVersion: "v1", kind: "Secret", metadata })}data:\n  password: {{ ${password} | quote }}\n`;
}

function objectsOf(app: App, tag: string): JsonObject[] {
  const { namespace } = app;
  function coreObject(kind: string, name: string, content: JsonObject): JsonObject {
    return { apiVersion: "v1", kind, metadata: { name, namespace }, ...content };
  }
  const claim = {
    accessModes: ["ReadWriteOnce"],
    storageClassName: "",
    resources: { requests: { storage: "1Gi" } },
  };
  return [
    ...deploymentsOf(app, tag),
    coreObject("Service", "api", { spec: { selector: { app: "api" }, ports: [{ port: 80 }] } }),
    coreObject("ConfigMap", `settings-${app.settings}`, { data: { colour: "green" } }),
    ...app.extras.map((number) =>
      coreObject("ConfigMap", `extra-${number}`, { data: { size: "1" } }),
    ),
    ...(app.hasClaim ? [coreObject("PersistentVolumeClaim", "data", { spec: claim })] : []),
  ];
}

function deploymentsOf(app: App, tag: string): JsonObject[] {
  function deployment(
    name: string,
    parts: Readonly<Record<"annotations" | "podAnnotations" | "container" | "pod", JsonObject>>,
  ): JsonObject {
    const labels = { app: name };
    const containers = [{ name, image: `${name}:${tag}`, ...parts.container }];
    return {
      apiVersion: "apps/v1",
      kind: "Deployment",
      metadata: { name, namespace: app.namespace, annotations: parts.annotations },
      spec: {
        replicas: 1,
        selector: { matchLabels: labels },
        template: {
          metadata: { labels, annotations: parts.podAnnotations },
          spec: { containers, ...parts.pod },
        },
      },
    };
  }
  const envFrom = [
    { configMapRef: { name: `settings-${app.settings}` } },
    { secretRef: { name: "external" } },
    ...(app.hasSops ? [{ secretRef: { name: "credentials" } }] : []),
    ...(app.renderer === "helm" ? [{ secretRef: { name: GENERATED_SECRET } }] : []),
  ];
  const volumes = [{ name: "data", persistentVolumeClaim: { claimName: "data" } }];
  return [
    deployment("db", {
      annotations: { "lockstep.dev/restart": "off" },
      podAnnotations:
        app.defect === "unready-db"
          ? { "test.lockstep.dev/ready": "never" }
          : { "test.lockstep.dev/ready-after": "2s" },
      container: {},
      pod: app.hasClaim ? { volumes } : {},
    }),
    deployment("api", {
      annotations: {
        "lockstep.dev/after": "Deployment.apps/db@lockstep",
        "lockstep.dev/restart": "on",
      },
      podAnnotations: { "test.lockstep.dev/stops-after": "6s" },
      container: { envFrom },
      pod: {},
    }),
  ];
}

function hooksOf({ namespace, renderer, defect }: App, version: string): JsonObject[] {
  function job(name: string, tag: string, annotations: JsonObject): JsonObject {
    const pod = { restartPolicy: "Never", containers: [{ name, image: `${name}:${tag}` }] };
    return {
      apiVersion: "batch/v1",
      kind: "Job",
      metadata: { name, namespace, annotations },
      spec: { backoffLimit: 0, template: { spec: pod } },
    };
  }
  const migrate = job("migrate", defect === "failing-hook" ? `fail-${version}` : version, {
    "helm.sh/hook": "pre-install,pre-upgrade",
  });
  const verify = job("verify", version, {
    "helm.sh/hook": "post-install,post-upgrade",
    "helm.sh/hook-delete-policy": "hook-succeeded",
  });
  return renderer === "helm" ? [migrate, verify] : [migrate];
}
