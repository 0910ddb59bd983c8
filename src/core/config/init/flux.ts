import { normalizeFolder } from "../../manifests/files/source-tree.ts";
import { type JsonObject, listAt, objectAt } from "../../model/object/json.ts";
import { idOf } from "../../model/object/live-object.ts";
import { kindKey, objectKey } from "../../model/object/object-id.ts";
import { withoutUnset } from "./draft.ts";
import { fullRefOf, type Importer, type Mapping, SpecReader } from "./import.ts";

const KUSTOMIZATION = "Kustomization.kustomize.toolkit.fluxcd.io";
const REPOSITORY = "GitRepository.source.toolkit.fluxcd.io";
const HELM_RELEASE = "HelmRelease.helm.toolkit.fluxcd.io";

const MOVE_TO_KUSTOMIZATION =
  "changes the manifests; move it into kustomization.yaml before you enforce";

/** What to tell the user about each field that is not imported. */
const ADVICE = {
  patches: MOVE_TO_KUSTOMIZATION,
  images: MOVE_TO_KUSTOMIZATION,
  components: MOVE_TO_KUSTOMIZATION,
  namePrefix: MOVE_TO_KUSTOMIZATION,
  nameSuffix: MOVE_TO_KUSTOMIZATION,
  commonMetadata: MOVE_TO_KUSTOMIZATION,
  dependsOn: "list those stacks in dependsOn",
  decryption: "set decryption.ageKeyFile, or decryption: {} for a cloud KMS",
  healthCheckExprs: "write health rules",
  force: "annotate the objects with lockstep.dev/recreate",
  suspend: "Flux is not applying it, so Git may be ahead of the cluster",
  secretRef: "set source.tokenFile, or source.sshKeyFile and source.knownHostsFile",
  verify: "set source.verify.keysFile",
  ignore: "move the patterns into the .sourceignore at the repository's root",
};

/** @see https://fluxcd.io/flux/components/kustomize/kustomizations/ */
export const FLUX_IMPORTER: Importer = {
  kinds: [KUSTOMIZATION, REPOSITORY, HELM_RELEASE],
  map(object, objects) {
    const kind = kindKey(idOf(object));
    if (kind === HELM_RELEASE) {
      return "it stays with Flux; to move it, add a stack with helm.chart";
    }
    return kind === KUSTOMIZATION ? mapKustomization(object, objects) : undefined;
  },
};

function mapKustomization(object: JsonObject, objects: readonly JsonObject[]): Mapping {
  const spec = new SpecReader(object, [
    "interval",
    "retryInterval",
    "timeout",
    "wait",
    "sourceRef",
  ]);
  if (spec.value("kubeConfig") !== undefined) return "it targets another cluster";
  const ownNamespace = idOf(object).namespace;
  const repository = findRepository(spec, ownNamespace, objects);
  if (typeof repository === "string") return repository;
  const ref = refOf(repository);
  if (ref === undefined) return "its source follows a ref that is neither a branch nor a tag";
  const targetNamespace = spec.text("targetNamespace");
  const account = spec.text("serviceAccountName");
  const settings = withoutUnset({
    source: {
      url: repository.text("url") ?? "",
      ...ref,
      path: normalizeFolder(spec.text("path") ?? ""),
      conventions: "flux",
    },
    namespace: targetNamespace,
    serviceAccount: account && `${ownNamespace || "default"}/${account}`,
    prune: spec.value("prune") === true ? undefined : { enabled: false },
    substitute: withoutUnset({
      vars: spec.value("postBuild.substitute"),
      from: listAt(spec.value("postBuild.substituteFrom")).map((each) =>
        withoutUnset({ ...objectAt(each), namespace: ownNamespace || undefined }),
      ),
    }),
  });
  const notes = [
    ...spec.unread(ADVICE),
    ...repository.unread(ADVICE).map((note) => `GitRepository ${note}`),
  ];
  if (targetNamespace !== undefined) {
    notes.push(
      "spec.targetNamespace: now only a default; to override other namespaces, set kustomize.namespace",
    );
  }
  return { settings, notes };
}

function findRepository(
  spec: SpecReader,
  ownNamespace: string,
  objects: readonly JsonObject[],
): SpecReader | string {
  const kind = spec.text("sourceRef.kind") ?? "none";
  if (kind !== "GitRepository") return `its source (${kind}) is not a GitRepository`;
  const name = [spec.text("sourceRef.namespace") ?? ownNamespace, spec.text("sourceRef.name")]
    .filter(Boolean)
    .join("/");
  const repository = objects.find((each) => objectKey(idOf(each)) === `${REPOSITORY}/${name}`);
  return repository === undefined
    ? `GitRepository/${name} was not found`
    : new SpecReader(repository, ["interval", "timeout", "ref", "gitImplementation"]);
}

/** Converts a GitRepository's `ref`, using Flux's order of precedence and default branch. */
function refOf(repository: SpecReader): JsonObject | undefined {
  for (const key of ["commit", "name", "semver", "tag", "branch"]) {
    const value = repository.text(`ref.${key}`);
    if (value !== undefined) return key === "name" ? fullRefOf(value) : { [key]: value };
  }
  return { branch: "master" };
}
