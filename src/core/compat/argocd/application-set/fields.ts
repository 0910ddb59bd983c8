import { listAt, textsAt } from "../../../model/object/json.ts";
import {
  type FieldRule,
  type FieldTable,
  honoured,
  noEffect,
  sameRuleFor,
  unsupported,
} from "../../fields.ts";

const NEEDS_EXTERNAL_SERVICE: FieldRule = {
  status: "unsupported",
  note: "this generator needs a service other than Git",
  countsWhenEmpty: true,
};
const NESTED = honoured("as spec.generators");
const TEMPLATE = honoured("overrides spec.template");
const NO_LIVE_APPLICATION = noEffect("no Application exists in the cluster");

const PULL_REQUEST = "spec.generators.pullRequest";
const OWN_CONNECTION = noEffect("children.pullRequests has the token and the CA");

const PULL_REQUEST_FIELDS: FieldTable = {
  [PULL_REQUEST]: honoured("needs children.pullRequests"),
  ...sameRuleFor(
    PULL_REQUEST,
    "azuredevops bitbucket bitbucketServer",
    unsupported("the forges are GitHub, GitLab and Gitea"),
  ),
  ...sameRuleFor(`${PULL_REQUEST}.filters`, "branchMatch targetBranchMatch titleMatch"),
  ...sameRuleFor(`${PULL_REQUEST}.gitea`, "api excludedLabels labels owner repo"),
  ...sameRuleFor(`${PULL_REQUEST}.gitea`, "insecure tokenRef", OWN_CONNECTION),
  ...sameRuleFor(`${PULL_REQUEST}.github`, "api excludedLabels labels owner repo"),
  ...sameRuleFor(`${PULL_REQUEST}.github`, "appSecretName tokenRef", OWN_CONNECTION),
  ...sameRuleFor(`${PULL_REQUEST}.gitlab`, "api excludedLabels labels project"),
  ...sameRuleFor(`${PULL_REQUEST}.gitlab`, "caRef insecure tokenRef", OWN_CONNECTION),
  [`${PULL_REQUEST}.gitlab.pullRequestState`]: {
    status: "warns",
    values: ["opened"],
    note: "only open merge requests get an environment",
  },
  [`${PULL_REQUEST}.continueOnRepoNotFoundError`]: noEffect("a failed listing removes nothing"),
  [`${PULL_REQUEST}.requeueAfterSeconds`]: noEffect("children.pullRequests.every applies"),
  [`${PULL_REQUEST}.template`]: TEMPLATE,
  [`${PULL_REQUEST}.values`]: honoured(),
};

export const APPLICATION_SET_FIELDS: FieldTable = {
  "spec.applyNestedSelectors": noEffect("nested selectors always apply"),
  "spec.generators.clusterDecisionResource": NEEDS_EXTERNAL_SERVICE,
  "spec.generators.clusters.flatList": honoured(),
  "spec.generators.clusters.selector": honoured("matched against cluster.labels"),
  "spec.generators.clusters.template": TEMPLATE,
  "spec.generators.clusters.values": honoured(),
  "spec.generators.git.directories.exclude": honoured(),
  "spec.generators.git.directories.path": honoured(),
  "spec.generators.git.files.exclude": honoured(),
  "spec.generators.git.files.path": honoured(
    "with the default globbing, in which * matches slashes",
  ),
  "spec.generators.git.pathParamPrefix": honoured(),
  "spec.generators.git.repoURL": honoured("source.url; one for each set"),
  "spec.generators.git.requeueAfterSeconds": noEffect("each commit runs the generators"),
  "spec.generators.git.revision": honoured("source.revision; one for each set"),
  "spec.generators.git.template": TEMPLATE,
  "spec.generators.git.values": honoured(),
  "spec.generators.list.elements": honoured(),
  "spec.generators.list.elementsYaml": honoured(),
  "spec.generators.list.template": TEMPLATE,
  "spec.generators.matrix.generators": NESTED,
  "spec.generators.matrix.template": TEMPLATE,
  "spec.generators.merge.generators": NESTED,
  "spec.generators.merge.mergeKeys": honoured(),
  "spec.generators.merge.template": TEMPLATE,
  "spec.generators.oci": NEEDS_EXTERNAL_SERVICE,
  "spec.generators.plugin": NEEDS_EXTERNAL_SERVICE,
  ...PULL_REQUEST_FIELDS,
  "spec.generators.scmProvider": NEEDS_EXTERNAL_SERVICE,
  "spec.generators.selector": honoured(),
  "spec.goTemplate": honoured("needs the helm program"),
  "spec.goTemplateOptions": honoured(),
  "spec.ignoreApplicationDifferences": {
    status: "unsupported",
    note: "edits of the Applications in the cluster are not read; rules for only labels, annotations and syncPolicy just warn",
    // Argo CD keeps the live value of an ignored field, such as a pinned revision or image.
    // Lockstep would replace it with the template's, which is safe only if it changes no object.
    onlyWarnsIn: (spec) =>
      listAt(spec, "ignoreApplicationDifferences").every((rule) =>
        [...textsAt(rule, "jsonPointers"), ...textsAt(rule, "jqPathExpressions")].every((path) =>
          /^[./](?:metadata[./](?:labels|annotations)|spec[./]syncPolicy)\b[^,|]*$/.test(path),
        ),
      ),
  },
  "spec.preservedFields": NO_LIVE_APPLICATION,
  "spec.strategy.deletionOrder": noEffect("it applies only to RollingSync"),
  "spec.strategy.rollingSync": noEffect("it applies only to RollingSync"),
  "spec.strategy.type": {
    status: "honoured",
    values: ["AllAtOnce"],
    note: "the Applications roll out independently",
  },
  "spec.syncPolicy.applicationsSync": {
    status: "honoured",
    values: ["sync", "create-update"],
    note: "an Application always follows the template; with create-update, a removed one deletes nothing",
  },
  "spec.syncPolicy.preserveResourcesOnDeletion": honoured(),
  "spec.template.metadata.annotations": honoured(),
  "spec.template.metadata.finalizers": honoured(),
  "spec.template.metadata.labels": honoured(),
  "spec.template.metadata.name": honoured(),
  "spec.template.metadata.namespace": noEffect("it is always the set's"),
  "spec.template.spec": honoured("checked in each generated Application"),
  "spec.templatePatch": honoured(),
};
