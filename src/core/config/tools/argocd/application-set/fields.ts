import { listAt, textsAt } from "../../../../model/object/json.ts";
import type { FieldRule, FieldTable } from "../../fields.ts";

const HONOURED: FieldRule = { status: "honoured" };
const NEEDS_EXTERNAL_SERVICE: FieldRule = {
  status: "unsupported",
  note: "this generator needs a service other than Git",
  countsWhenEmpty: true,
};
const NESTED: FieldRule = { status: "honoured", note: "as spec.generators" };
const TEMPLATE: FieldRule = { status: "honoured", note: "overrides spec.template" };
const NO_LIVE_APPLICATION: FieldRule = {
  status: "no-effect",
  note: "no Application exists in the cluster",
};

export const APPLICATION_SET_FIELDS: FieldTable = {
  "spec.applyNestedSelectors": { status: "no-effect", note: "nested selectors always apply" },
  "spec.generators.clusterDecisionResource": NEEDS_EXTERNAL_SERVICE,
  "spec.generators.clusters.flatList": HONOURED,
  "spec.generators.clusters.selector": {
    status: "honoured",
    note: "matched against cluster.labels",
  },
  "spec.generators.clusters.template": TEMPLATE,
  "spec.generators.clusters.values": HONOURED,
  "spec.generators.git.directories.exclude": HONOURED,
  "spec.generators.git.directories.path": HONOURED,
  "spec.generators.git.files.exclude": HONOURED,
  "spec.generators.git.files.path": {
    status: "honoured",
    note: "with the default globbing, in which * matches slashes",
  },
  "spec.generators.git.pathParamPrefix": HONOURED,
  "spec.generators.git.repoURL": { status: "honoured", note: "source.url; one for each set" },
  "spec.generators.git.requeueAfterSeconds": {
    status: "no-effect",
    note: "each commit runs the generators",
  },
  "spec.generators.git.revision": { status: "honoured", note: "source.revision; one for each set" },
  "spec.generators.git.template": TEMPLATE,
  "spec.generators.git.values": HONOURED,
  "spec.generators.list.elements": HONOURED,
  "spec.generators.list.elementsYaml": HONOURED,
  "spec.generators.list.template": TEMPLATE,
  "spec.generators.matrix.generators": NESTED,
  "spec.generators.matrix.template": TEMPLATE,
  "spec.generators.merge.generators": NESTED,
  "spec.generators.merge.mergeKeys": HONOURED,
  "spec.generators.merge.template": TEMPLATE,
  "spec.generators.plugin": NEEDS_EXTERNAL_SERVICE,
  "spec.generators.pullRequest": NEEDS_EXTERNAL_SERVICE,
  "spec.generators.scmProvider": NEEDS_EXTERNAL_SERVICE,
  "spec.generators.selector": HONOURED,
  "spec.goTemplate": { status: "honoured", note: "needs the helm program" },
  "spec.goTemplateOptions": HONOURED,
  "spec.ignoreApplicationDifferences": {
    status: "unsupported",
    note: "edits of the Applications in the cluster are not read; rules for only labels and annotations just warn",
    // Argo CD keeps the live value of an ignored field, such as a pinned revision or image.
    // Lockstep would replace it with the template's, which is safe only for labels and annotations.
    onlyWarnsIn: (spec) =>
      listAt(spec, "ignoreApplicationDifferences").every((rule) =>
        [...textsAt(rule, "jsonPointers"), ...textsAt(rule, "jqPathExpressions")].every((path) =>
          /^[./]metadata[./](?:labels|annotations)\b[^,|]*$/.test(path),
        ),
      ),
  },
  "spec.preservedFields": NO_LIVE_APPLICATION,
  "spec.strategy.deletionOrder": { status: "no-effect", note: "it applies only to RollingSync" },
  "spec.strategy.rollingSync": { status: "no-effect", note: "it applies only to RollingSync" },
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
  "spec.syncPolicy.preserveResourcesOnDeletion": HONOURED,
  "spec.template.metadata.annotations": HONOURED,
  "spec.template.metadata.finalizers": HONOURED,
  "spec.template.metadata.labels": HONOURED,
  "spec.template.metadata.name": HONOURED,
  "spec.template.metadata.namespace": { status: "no-effect", note: "it is always the set's" },
  "spec.template.spec": { status: "honoured", note: "checked in each generated Application" },
  "spec.templatePatch": HONOURED,
};
