import { z } from "zod";
import { OCI_TAG, parseVersionRange, splitDigest } from "../../manifests/render/published-chart.ts";
import { type Checked, invalid } from "../values/checked.ts";
import { checkExternalHost } from "../values/network.ts";
import { section, text } from "./fields.ts";
import { checkDigest, secretRefKeys } from "./sources.ts";

const VERSION_ERROR = {
  what: "is not a valid version or range",
  expected: 'a version such as "1.2.3", or a range such as "1.x" or ">=1.2.0 <2.0.0"',
};

/** `stacks[].helm.chart`. A digest becomes part of the version. */
export const chartConfig = section({
  repository: text(checkRepository),
  name: text(checkName),
  version: text(checkVersion).optional(),
  digest: text(checkDigest).optional(),
  insecure: z.boolean().optional(),
  ...secretRefKeys,
})
  .refine(
    ({ repository, version = "", digest }) =>
      repository.startsWith("oci:") ? version !== "" || digest !== undefined : isRange(version),
    {
      path: ["version"],
      message: VERSION_ERROR.what,
      params: { expected: VERSION_ERROR.expected },
    },
  )
  .refine(({ repository, digest }) => digest === undefined || repository.startsWith("oci:"), {
    path: ["digest"],
    message: "needs a registry",
    params: { expected: "an oci:// URL in repository" },
  })
  .transform(({ repository, name, version = "", digest, ...access }) => ({
    repository,
    name,
    version: digest === undefined ? version : `${splitDigest(version).tag}@${digest}`,
    ...access,
  }));

function checkRepository(url: string): Checked<string> {
  const [, host = ""] = /^(?:https?|oci):\/\/([^/]+)(?:\/[\w./~%+@:-]{0,1000})?$/.exec(url) ?? [];
  if (checkExternalHost(host).ok) return { ok: true, value: url };
  return invalid(
    "is not a valid chart repository",
    "an https:// or oci:// URL without the chart's name, with credentials in source.credentials",
  );
}

function checkName(name: string): Checked<string> {
  if (/^\w[\w.+-]{0,200}$/.test(name)) return { ok: true, value: name };
  return invalid("is not a valid chart name", "the name without a repository, such as podinfo");
}

function checkVersion(version: string): Checked<string> {
  const trimmed = version.trim();
  const { tag, digest } = splitDigest(trimmed);
  if (isRange(tag) || OCI_TAG.test(tag) || (tag === "" && digest !== undefined)) {
    return { ok: true, value: trimmed };
  }
  return invalid(VERSION_ERROR.what, VERSION_ERROR.expected);
}

function isRange(version: string): boolean {
  return /[\dx*]/i.test(version) && parseVersionRange(version) !== undefined;
}
