import { parseDocument, type Tags } from "yaml";
import { normalizeFolder } from "../../manifests/files/source-tree.ts";
import {
  isJsonObject,
  type Json,
  type JsonObject,
  listAt,
  objectAt,
  textAt,
  textsAt,
  valueAt,
} from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey } from "../../model/object/object-id.ts";
import { dnsLabelOf } from "../../model/object/resource-names.ts";
import { withoutUnset } from "./draft.ts";
import { fullRefOf, type Importer, type Mapping, SpecReader } from "./import.ts";

const APPLICATION = "Application.argoproj.io";
const APPLICATION_SET = "ApplicationSet.argoproj.io";

const RELEASE_NAME_LENGTH_MAX = 53;

const IGNORED_FIELDS = [
  "info",
  "revisionHistoryLimit",
  "source.name",
  "syncPolicy.retry",
  "syncPolicy.automated",
];

/** What to tell the user about each field that is not imported. */
const ADVICE = {
  "source.kustomize": "changes the manifests; move it into kustomization.yaml before you enforce",
  "source.helm.parameters": "changes the manifests; move them into helm.values before you enforce",
  "source.helm.fileParameters":
    "changes the manifests; move them into helm.values before you enforce",
  "source.directory.include": "select the files with .lockstepignore",
  "source.directory.exclude": "move the patterns into .lockstepignore",
};

/** @see https://argo-cd.readthedocs.io/en/stable/user-guide/application-specification/ */
export const ARGO_CD_IMPORTER: Importer = {
  kinds: [APPLICATION, APPLICATION_SET],
  map(object) {
    const kind = kindKey(idOf(object));
    if (kind === APPLICATION_SET) {
      return "generators are not supported; only its existing Applications become stacks";
    }
    return kind === APPLICATION ? mapApplication(object) : undefined;
  },
};

function mapApplication(object: JsonObject): Mapping {
  const { sources, source: singleSource = null, ...otherFields } = objectAt(object, "spec") ?? {};
  const [source = singleSource, ...extraSources] = listAt(sources);
  if (extraSources.length > 0) return "it has several sources, and a stack has one";
  const spec = new SpecReader({ spec: { ...otherFields, source } }, IGNORED_FIELDS);
  const unsupportedReason = explainUnsupportedSpec(spec);
  if (unsupportedReason !== undefined) return unsupportedReason;
  const values = valuesOf(spec);
  if (values === undefined) return "spec.source.helm.values is not a YAML mapping";
  const notes = describeDifferences(spec, textAt(object, "status", "sourceType"));
  const settings = withoutUnset({
    source: {
      url: spec.text("source.repoURL") ?? "",
      ...refOf(spec.text("source.targetRevision") ?? "HEAD", notes),
      path: normalizeFolder(spec.text("source.path") ?? ""),
      conventions: "argocd",
    },
    namespace: spec.text("destination.namespace"),
    prune: spec.value("syncPolicy.automated.prune") === true ? undefined : { enabled: false },
    helm: withoutUnset({
      releaseName: spec.text("source.helm.releaseName") ?? defaultReleaseName(object, notes),
      valuesFiles: spec.value("source.helm.valueFiles"),
      values,
    }),
    ignore: listAt(spec.value("ignoreDifferences")).flatMap((each) => ignoreRulesOf(each, notes)),
  });
  return { settings, notes: [...new Set([...spec.unread(ADVICE), ...notes])] };
}

/**
 * The Helm release name that Argo CD uses by default: the Application's name. It is set explicitly,
 * because the stack's name may differ.
 */
function defaultReleaseName(object: JsonObject, notes: string[]): string | undefined {
  if ((textAt(object, "status", "sourceType") ?? "Helm") !== "Helm") return undefined;
  const { name } = idOf(object);
  if (name === dnsLabelOf(name, RELEASE_NAME_LENGTH_MAX)) return name;
  notes.push(
    `the release name ${name}: not valid in helm.releaseName, so a chart may name its objects differently`,
  );
  return undefined;
}

function explainUnsupportedSpec(spec: SpecReader): string | undefined {
  const destination = spec.text("destination.server") ?? spec.text("destination.name") ?? "";
  if (
    !/^(?:in-cluster|https:\/\/kubernetes\.default\.svc(?:\.cluster\.local)?(?::443)?\/?)$/.test(
      destination,
    )
  ) {
    return "it targets another cluster";
  }
  if (spec.text("source.chart") !== undefined) {
    return "its source is a Helm repository; add a stack with helm.chart, and put its values in Git";
  }
  if (spec.value("source.plugin") !== undefined) {
    return "config management plugins are not supported";
  }
  return undefined;
}

function describeDifferences(spec: SpecReader, sourceType = "Directory"): string[] {
  const notes = textsAt(spec.value("syncPolicy.syncOptions"))
    .filter((option) => !["ServerSideApply=true", "RespectIgnoreDifferences=true"].includes(option))
    .map(
      (option) =>
        `sync option ${option}: ${option === "CreateNamespace=true" ? "set createNamespace: true" : "has no equivalent"}`,
    );
  if ((spec.text("project") ?? "default") !== "default") {
    notes.push("spec.project: restrict the stack with allow and serviceAccount");
  }
  if (
    spec.value("syncPolicy.automated") === undefined ||
    spec.value("syncPolicy.automated.enabled") === false
  ) {
    notes.push("manual sync: in enforce mode, every commit is applied");
  }
  if (spec.value("source.directory.recurse") !== true && sourceType === "Directory") {
    notes.push(
      "no directory.recurse: plain manifests in subfolders are read too; exclude them in .lockstepignore",
    );
  }
  return notes;
}

/**
 * Reads the inline Helm values; `undefined` if they are invalid. `valuesObject` replaces `values`:
 * the two are not merged.
 */
function valuesOf(spec: SpecReader): JsonObject | undefined {
  const document = parseDocument(spec.text("source.helm.values") ?? "", {
    version: "1.1",
    customTags: withoutTimestamps,
  });
  const object = objectAt(spec.value("source.helm.valuesObject"));
  if (object !== undefined || document.errors.length > 0) return object;
  try {
    const values: unknown = document.toJS() ?? {};
    return isJsonObject(values) ? values : undefined;
  } catch {
    // An undefined alias, or too many aliases.
    return undefined;
  }
}

/**
 * Removes the YAML timestamp types, because Helm reads dates and times such as `12:30` as strings.
 */
function withoutTimestamps(tags: Tags): Tags {
  return tags.filter(
    (each) =>
      typeof each === "string" || !(each.tag.endsWith("timestamp") || each.format === "TIME"),
  );
}

/**
 * Guesses whether `targetRevision` is a branch, tag, commit or range. `lockstep check` detects a
 * wrong guess.
 */
function refOf(revision: string, notes: string[]): JsonObject {
  if (revision === "HEAD") {
    notes.push("targetRevision HEAD: assumed to be the branch main");
    return { branch: "main" };
  }
  if (/^[0-9a-f]{40}$/.test(revision)) return { commit: revision };
  if (/^[<>=~^]|\*/.test(revision)) return { semver: revision };
  return (
    fullRefOf(revision) ??
    (/^v?\d+\.\d+\.\d+/.test(revision) ? { tag: revision } : { branch: revision })
  );
}

function ignoreRulesOf(rule: Json, notes: string[]): readonly JsonObject[] {
  const [group = "", kind = "*", name] = ["group", "kind", "name"].map((key) => textAt(rule, key));
  const pointers = textsAt(rule, "jsonPointers");
  // Rules with a list index, a namespace or a partial wildcard are not converted: Lockstep
  // addresses list items by key, and has no rule for one namespace or for part of a group.
  const isExact = valueAt(rule, "namespace") === undefined && (group === "*") === (kind === "*");
  const paths = isExact ? pointers.filter((path) => !/\/\d+(?:\/|$)/.test(path)) : [];
  const hasUnsupportedRules = ["jqPathExpressions", "managedFieldsManagers"].some(
    (key) => listAt(rule, key).length > 0,
  );
  if (hasUnsupportedRules || paths.length < pointers.length) {
    notes.push(`spec.ignoreDifferences for ${kind}: write ignore or ownership.allow rules`);
  }
  const kinds = kind === "*" ? [] : [kindKey({ group, kind })];
  return paths.map((path) =>
    withoutUnset({ path, kinds, names: name === undefined ? [] : [name] }),
  );
}
