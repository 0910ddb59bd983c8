import { z } from "zod";
import { type Checked, invalid } from "../values/checked.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { boundedList, section, text, wholeNumber } from "./fields.ts";

const ENTRIES_MAX = 200;
const PATCH_LENGTH_MAX = 65_536;

const plainString = text(STRING_CHECKS.plain);

export const stringMap = z.record(z.string(), z.string());

export const patch = section({
  patch: text(checkPatch),
  target: section({
    group: z.string().optional(),
    version: plainString.optional(),
    kind: plainString.optional(),
    name: plainString.optional(),
    namespace: plainString.optional(),
    labelSelector: plainString.optional(),
    annotationSelector: plainString.optional(),
  }).optional(),
});

export const image = section({
  name: plainString,
  newName: plainString.optional(),
  newTag: plainString.optional(),
  digest: plainString.optional(),
});

export function entries<Item extends z.ZodType>(item: Item): z.ZodArray<Item> {
  return boundedList(item, ENTRIES_MAX, `at most ${ENTRIES_MAX} entries`);
}

const patchOptions = section({
  allowNameChange: z.boolean().optional(),
  allowKindChange: z.boolean().optional(),
});

const labels = section({
  pairs: stringMap,
  includeSelectors: z.boolean().optional(),
  includeTemplates: z.boolean().optional(),
});

const replicas = section({ name: plainString, count: wholeNumber({ min: 0, max: 2 ** 31 - 1 }) });

/** `stacks[].kustomize`. */
export const kustomizeConfig = section({
  namespace: text(STRING_CHECKS.label).optional(),
  components: entries(text(checkComponent)).default([]),
  patches: entries(section({ ...patch.shape, options: patchOptions.optional() })).default([]),
  images: entries(image).default([]),
  ignoreMissingComponents: z.boolean().optional(),
  namePrefix: plainString.optional(),
  nameSuffix: plainString.optional(),
  labels: entries(labels).optional(),
  commonAnnotations: stringMap.optional(),
  replicas: entries(replicas).optional(),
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
