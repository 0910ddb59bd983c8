// Declarations of child stacks in Lockstep's, Flux's and Argo CD's forms, from the file to the child's settings.
//
// `describeParser` fuzzes a parser with damaged copies of its valid `samples`. A worst case written
// as `[start, unit, end]` repeats `unit` between `start` and `end`, up to `length` characters.

import {
  type Declaration,
  declareToolObject,
  readDeclaration,
} from "../../../src/core/children/declarations/declarations.ts";
import { buildStackTree, childConfigFromRecord } from "../../../src/core/children/tree.ts";
import { generateApplications } from "../../../src/core/compat/argocd/application-set/applications.ts";
import {
  canResolveAllFields,
  TemplateChart,
} from "../../../src/core/compat/argocd/application-set/go-templates.ts";
import { GeneratorError } from "../../../src/core/compat/argocd/application-set/parameters.ts";
import { readToolObject, TOOLS } from "../../../src/core/compat/tools/tools.ts";
import { parseExport } from "../../../src/core/init/argocd/export.ts";
import { parseFile } from "../../../src/core/manifests/parsing/file.ts";
import { invariant } from "../../../src/core/model/base/invariant.ts";
import { Memos } from "../../../src/core/model/base/memoize.ts";
import type { JsonObject } from "../../../src/core/model/object/json.ts";
import {
  applicationSet,
  folders,
  git,
  list,
  matrix,
  merge,
  REPOSITORY_URL,
  templateFor,
} from "../../support/agent/application-sets.ts";
import { application, argoObject, REPOSITORY } from "../../support/agent/argocd-parent.ts";
import { stackDocument } from "../../support/agent/child-stacks.ts";
import {
  chartApplication,
  chartRepository,
  helmRelease,
} from "../../support/agent/tool-repository.ts";
import { readConfig } from "../../support/cli/config-text.ts";
import { fluxObject, kustomization } from "../../support/stack/flux-objects.ts";
import { describeParser, fromJson, jsonSamples, KIB } from "./harness.ts";
import { ALIAS_BOMB, DEEP_LISTS, LONG_NAME, MANY_STARS } from "./inputs.ts";

const config = readConfig(`cluster: { name: demo, connect: kubeconfig }
stacks:
  - name: prod
    source: { url: "${REPOSITORY_URL}", path: clusters/prod }
    children: { from: [lockstep, flux, argocd], allow: { serviceAccounts: ["*/*"] } }
`);
const PARENT = config.ok ? config.value.config.stacks[0] : undefined;
invariant(PARENT !== undefined, "the parent's configuration is valid");

const parent = PARENT;

function declareChildren(text: string) {
  const file = parseFile({ path: "clusters/prod/children.yaml", text });
  if (!file.ok) return file;
  const { manifests } = file.value;
  const toolObjects = manifests.flatMap(
    (each) => readToolObject(each, Object.values(TOOLS), "default") ?? [],
  );
  const children: readonly Declaration[] = [
    ...manifests
      .filter(({ id }) => id.group === "lockstep.dev")
      .map((each) => readDeclaration(each, () => false)),
    ...toolObjects.flatMap(declareToolObject),
  ];
  const declarations = { children, toolObjects, isComplete: true };
  const tree = buildStackTree({
    configured: [parent],
    declarationsOf: (stack) => (stack === parent ? declarations : undefined),
    agentNamespace: "agents",
    memos: new Memos(),
  });
  const { stacks = [], rejected = [], warnings } = tree.children.get(parent.name) ?? {};
  const problems = [...rejected, ...stacks.flatMap((each) => each.parent.invalid?.problems ?? [])];
  return { ok: stacks.length > 0 && problems.length === 0, stacks, problems, warnings };
}

function fileOf(...items: readonly (JsonObject | string)[]): string {
  const texts = items.map((each) => (typeof each === "string" ? each : JSON.stringify(each)));
  return `{"apiVersion":"v1","kind":"List","items":[${texts.join(",")}]}`;
}

const STACK = stackDocument("web", {
  source: { path: "apps/web", ignore: "*.md" },
  namespace: "shop",
  serviceAccount: "shop/deployer",
  mode: "observe",
  helm: {
    releaseName: "web",
    values: { a: [1] },
    valuesFrom: [{ kind: "Secret", name: "values" }],
  },
  substitute: { vars: { A: "b" } },
  windows: [{ kind: "deny", schedule: "0 17 * * fri", duration: "2h" }],
  gates: { progressDeadline: "5m" },
  prune: { enabled: true },
});

describeParser("a Stack", { parse: declareChildren, samples: [STACK], length: 256 * KIB });

const GIT_REPOSITORY = fluxObject("GitRepository", "flux-system", {
  url: REPOSITORY_URL,
  ref: { branch: "main" },
  ignore: "*.md",
});
const PATCH = {
  patch: "- {op: add, path: /a, value: 1}",
  target: { kind: "Deployment", name: "web.*" },
};

describeParser("Flux's Kustomization", {
  parse: declareChildren,
  samples: [
    fileOf(
      GIT_REPOSITORY,
      kustomization("apps", {
        timeout: "1.5m",
        targetNamespace: "shop",
        dependsOn: [{ name: "base" }],
        patches: [PATCH],
        images: [{ name: "web", newTag: "1" }],
        commonMetadata: { labels: { a: "b" } },
        postBuild: {
          substitute: { A: "b" },
          substituteFrom: [{ kind: "ConfigMap", name: "vars" }],
        },
        decryption: { provider: "sops", secretRef: { name: "age" } },
        healthChecks: [
          { apiVersion: "apps/v1", kind: "Deployment", name: "web", namespace: "shop" },
        ],
        healthCheckExprs: [{ apiVersion: "a.example/v1", kind: "A", current: "status.ready" }],
      }),
      kustomization("base", { sourceRef: { kind: "ExternalArtifact", name: "base" }, path: "." }),
      fluxObject("ArtifactGenerator", "all", {
        sources: [{ alias: "git", kind: "GitRepository", name: "flux-system" }],
        artifacts: [{ name: "base", copy: [{ from: "@git/base/**", to: "@artifact/" }] }],
      }),
    ),
  ],
  length: 256 * KIB,
});

describeParser("Flux's HelmRelease", {
  parse: declareChildren,
  samples: [
    fileOf(
      chartRepository(),
      helmRelease("web", {
        releaseName: "web",
        install: { createNamespace: true, crds: "CreateReplace" },
        upgrade: { remediation: { retries: 3 }, timeout: "5m" },
        driftDetection: {
          mode: "enabled",
          ignore: [{ paths: ["/spec/replicas"], target: { kind: "Deployment" } }],
        },
        postRenderers: [{ kustomize: { patches: [PATCH] } }],
        values: { a: { b: [1] } },
        valuesFrom: [{ kind: "Secret", name: "values", valuesKey: "a", targetPath: "a.c[0]" }],
      }),
    ),
    fileOf(
      fluxObject("OCIRepository", "shop/web", {
        url: "oci://registry.example/charts/web",
        ref: { semver: "1.x" },
        secretRef: { name: "login" },
      }),
      helmRelease("web", { chartRef: { kind: "OCIRepository", name: "web" } }),
    ),
  ],
  length: 256 * KIB,
});

describeParser("Argo CD's Application and AppProject", {
  parse: declareChildren,
  samples: [
    fileOf(
      argoObject("AppProject", "shop", {
        sourceRepos: ["https://git.example/team/*"],
        destinations: [{ server: "*", namespace: "sh*" }],
        clusterResourceWhitelist: [{ group: "", kind: "Namespace" }],
        syncWindows: [
          {
            kind: "deny",
            schedule: "0 17 * * 5",
            duration: "1h30m",
            applications: ["*"],
            timeZone: "UTC",
          },
        ],
      }),
      application(
        "web",
        {
          project: "shop",
          source: {
            ...REPOSITORY,
            path: "web",
            kustomize: {
              namePrefix: "a-",
              images: ["web=registry.example:5000/web:1"],
              patches: [PATCH],
            },
          },
          syncPolicy: { automated: { prune: true }, syncOptions: ["CreateNamespace=true"] },
          ignoreDifferences: [
            {
              group: "apps",
              kind: "Deployment",
              jsonPointers: ["/spec/replicas"],
              jqPathExpressions: [
                '.spec.template.spec.containers[] | select(.name == "a") | .image',
              ],
            },
          ],
        },
        { annotations: { "argocd.argoproj.io/sync-wave": "1" } },
      ),
    ),
    fileOf(
      chartApplication("web", {
        valueFiles: ["$values/web.yaml"],
        values: "a: {b: 1}",
        parameters: [{ name: "a.c[0]", value: "$ARGOCD_APP_NAME" }],
      }),
    ),
    application("web", {
      source: {
        ...REPOSITORY,
        path: "web",
        directory: { recurse: true, include: "{*.yaml,*.yml}" },
      },
    }),
    applicationSet(),
  ],
  length: 256 * KIB,
  worstCases: [DEEP_LISTS, ALIAS_BOMB].map((values) => fileOf(chartApplication("web", { values }))),
});

const declared = declareChildren(STACK);

describeParser("the record of a child in its state ConfigMap", {
  parse: (settings) =>
    childConfigFromRecord(
      { name: "web", parent: "prod", root: "prod", settings, hasRelease: false },
      parent,
      "agents",
    ),
  isRejection: (child) => child.parent.invalid !== undefined,
  samples:
    "stacks" in declared ? declared.stacks.map((each) => each.parent.record?.settings ?? "") : [],
  worstCases: [`{"spec":{"source":{"path":"a"},"helm":{"values":{"a":${DEEP_LISTS}}}}}`],
});

const SET_FILES = ["apps/web/config.json", `apps/${LONG_NAME}/config.json`];
const template = templateFor("{{path.basename}}-{{env}}", "{{path}}");

describeParser("the generators of an ApplicationSet", {
  parse: fromJson(async (spec) =>
    generateApplications(
      { namespace: "argocd", spec },
      {
        repository: {
          entries: SET_FILES.map((path) => ({ path, kind: "file", oid: "0" })),
          readText: async () => '{"env": "prod", "a": {"b": [1]}}',
          matchesSource: () => true,
        },
        cluster: { servers: ["https://east.example"], metadata: { labels: { env: "prod" } } },
        engine: async ({ text }) => text,
      },
    ),
  ),
  errors: [GeneratorError],
  samples: jsonSamples(
    {
      generators: [matrix(folders("apps/[v-x]?*"), list({ env: "prod" }))],
      template,
      templatePatch: "metadata: {labels: {a: '{{env}}'}}",
    },
    {
      generators: [
        merge(
          ["env"],
          git({ files: [{ path: "apps/w*/*.json" }] }),
          {
            clusters: {
              selector: { matchExpressions: [{ key: "env", operator: "In", values: ["prod"] }] },
              values: { a: "{{name}}" },
            },
          },
          { list: { elementsYaml: "[{env: prod}]" } },
        ),
      ],
      template,
    },
  ),
  length: 256 * KIB,
  worstCases: [
    ...jsonSamples(
      { generators: [folders(`apps/${MANY_STARS}`)], template },
      { generators: [{ list: { elementsYaml: ALIAS_BOMB } }], template },
    ),
  ],
  soakCases: [['{"generators":[{"list":{"elements":[{}]}}],"template":{"a":"', "{{", '"}}']],
});

describeParser("a Go template of an ApplicationSet", {
  parse: (text) => [
    canResolveAllFields(text, {}),
    new TemplateChart([{ text, parameters: {}, isStrict: true }]).files,
  ],
  errors: [GeneratorError],
  samples: [
    'a-{{ .path.basename | slugify 20 false }}{{/* c */}}{{ index .metadata.labels "a" | printf `%s` }}',
    '{{ "tpl tpl tpl tpl" }}',
  ],
  length: 256 * KIB,
  worstCases: [
    ["", "{{"],
    ["{{", "/*"],
    ["{{ ", ".a", " }}"],
  ],
});

describeParser("an export of Argo CD's objects", {
  parse: (text) => parseExport("export.yaml", text),
  samples: [application("web"), fileOf(application("web"), application("db"))],
});
