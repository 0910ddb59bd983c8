/** A version as Helm, Flux and Argo CD read it. Source: version.go in github.com/Masterminds/semver. */
export interface LooseVersion {
  /** Major, minor and patch. A missing number is 0. */
  readonly numbers: readonly bigint[];
  readonly prerelease: readonly string[];
  readonly build: readonly string[];
}

const LENGTH_MAX = 256;
const NUMBER_MAX = 2n ** 64n - 1n;
const VERSION = /^v?(\d+)(?:\.(\d+))?(?:\.(\d+))?(?:-([\dA-Za-z.-]+))?(?:\+([\dA-Za-z.-]+))?$/;

/** Also accepts a leading `v`, leading zeros, and fewer than three numbers. */
export function parseLooseVersion(text: string): LooseVersion | undefined {
  const match = text.length > LENGTH_MAX ? null : VERSION.exec(text);
  if (match === null) return undefined;
  const [, major = "0", minor = "0", patch = "0"] = match;
  const [prerelease = [], build = []] = [match[4]?.split("."), match[5]?.split(".")];
  const numbers = [major, minor, patch].map(BigInt);
  const isValid =
    numbers.every((each) => each <= NUMBER_MAX) &&
    ![...prerelease, ...build].includes("") &&
    !prerelease.some((each) => /^0\d+$/.test(each));
  return isValid ? { numbers, prerelease, build } : undefined;
}

/** Orders by precedence, which ignores build metadata. */
export function compareLooseVersions(a: LooseVersion, b: LooseVersion): number {
  const order = compareNumbers(a, b, 3);
  if (order !== 0) return order;
  const [lengthA, lengthB] = [a.prerelease.length, b.prerelease.length];
  return lengthA === 0 || lengthB === 0
    ? lengthB - lengthA
    : compareIdentifiers(a.prerelease, b.prerelease);
}

/** Orders by the first `count` of major, minor and patch. */
export function compareNumbers(a: LooseVersion, b: LooseVersion, count: number): number {
  const orders = a.numbers.map((each, index) => Number(each - (b.numbers[index] ?? 0n)));
  return orders.slice(0, count).find((each) => each !== 0) ?? 0;
}

/** @see https://semver.org/#spec-item-11 */
export function compareIdentifiers(a: readonly string[], b: readonly string[]): number {
  const index = a.findIndex((each, position) => each !== b[position]);
  const [left, right] = [a[index], b[index]];
  if (left === undefined || right === undefined) return a.length - b.length;
  const [isLeftNumber, isRightNumber] = [/^\d+$/.test(left), /^\d+$/.test(right)];
  if (isLeftNumber && isRightNumber) return Number(BigInt(left) - BigInt(right));
  if (isLeftNumber || isRightNumber) return isLeftNumber ? -1 : 1;
  return left < right ? -1 : 1;
}
