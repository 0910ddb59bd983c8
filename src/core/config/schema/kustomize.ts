import { z } from "zod";
import { type Checked, invalid } from "../values/checked.ts";
import { STRING_CHECKS } from "../values/text.ts";
import { boundedList, section, text } from "./fields.ts";

const ENTRIES_MAX = 200;
const PATCH_LENGTH_MAX = 65_536;

const plainString = text(STRING_CHECKS.plain);

const patch = section({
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

const image = section({
  name: plainString,
  newName: plainString.optional(),
  newTag: plainString.optional(),
  digest: plainString.optional(),
});

const atMost = `at most ${ENTRIES_MAX} entries`;

/** `stacks[].kustomize`. */
export const kustomizeConfig = section({
  namespace: text(STRING_CHECKS.label).optional(),
  components: boundedList(text(checkComponent), ENTRIES_MAX, atMost).default([]),
  patches: boundedList(patch, ENTRIES_MAX, atMost).default([]),
  images: boundedList(image, ENTRIES_MAX, atMost).default([]),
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
