import { z } from "zod";
import { type Checked, invalid } from "../../model/values/checked.ts";
import {
  boundedList,
  dnsLabel,
  optionalFlag,
  optionalString,
  plainString,
  section,
  stringMap,
  text,
  wholeNumber,
} from "./fields.ts";

const ENTRIES_MAX = 200;
const PATCH_LENGTH_MAX = 65_536;

export const patch = section({
  patch: text(checkPatch).describe("Strategic merge or JSON patch, as text."),
  target: section({
    group: z.string().optional().describe("API group of the objects to patch."),
    version: optionalString.describe("API version of the objects to patch."),
    kind: optionalString.describe("Kind of the objects to patch."),
    name: optionalString.describe("Name of the objects to patch, as a regular expression."),
    namespace: optionalString.describe("Namespace of the objects to patch."),
    labelSelector: optionalString.describe("Label selector for the objects to patch."),
    annotationSelector: optionalString.describe("Annotation selector for the objects to patch."),
  })
    .optional()
    .describe("Selects the objects to patch. `name` is a regular expression."),
});

export const image = section({
  name: plainString.describe("Image to change."),
  newName: optionalString.describe("The image's new name."),
  newTag: optionalString.describe("The image's new tag."),
  digest: optionalString.describe("The image's new digest."),
});

export function entries<Item extends z.ZodType>(item: Item): z.ZodArray<Item> {
  return boundedList(item, ENTRIES_MAX, `at most ${ENTRIES_MAX} entries`);
}

const patchOptions = section({
  allowNameChange: optionalFlag.describe("If true, the patch may rename its target."),
  allowKindChange: optionalFlag.describe("If true, the patch may change its target's kind."),
});

const labels = section({
  pairs: stringMap.describe("Labels for every object."),
  includeSelectors: optionalFlag.describe(
    "If true, the labels also go into selectors and pod templates.",
  ),
  includeTemplates: optionalFlag.describe("If true, the labels also go into pod templates."),
});

const replicas = section({
  name: plainString.describe("Name of a workload."),
  count: wholeNumber({ min: 0, max: 2 ** 31 - 1 }).describe("The workload's number of replicas."),
});

/** `stacks[].kustomize`. */
export const kustomizeConfig = section({
  namespace: dnsLabel.optional().describe("Namespace that replaces that of every object."),
  components: entries(text(checkComponent))
    .default([])
    .describe("Folders of components, relative to `source.path`."),
  patches: entries(section({ ...patch.shape, options: patchOptions.optional() })).default([]),
  images: entries(image).default([]).describe("Images to replace, as in a kustomization."),
  ignoreMissingComponents: optionalFlag.describe("If true, skips components that do not exist."),
  namePrefix: optionalString.describe("Prefix of every name."),
  nameSuffix: optionalString.describe("Suffix of every name."),
  labels: entries(labels).optional(),
  commonAnnotations: stringMap
    .optional()
    .describe("Annotations for every object and pod template."),
  replicas: entries(replicas).optional().describe("Replica counts to set on workloads."),
});

function checkPatch(value: string): Checked<string> {
  if (value.trim() !== "" && value.length <= PATCH_LENGTH_MAX) return { ok: true, value };
  return invalid(
    "is empty or too long",
    `a strategic merge or JSON patch as text, of at most ${PATCH_LENGTH_MAX} characters`,
  );
}

function checkComponent(path: string): Checked<string> {
  if (/^(?!\/|github\.com\/)[^:\n]{1,1000}$/.test(path)) return { ok: true, value: path };
  return invalid(
    "is not a relative path",
    "a folder of the repository relative to source.path, such as ../components/tls",
  );
}
