/** An origin such as `annotation:lockstep.dev/after`, or several, in words. */
export function describeOrigin(origin: string): string {
  return origin
    .replaceAll(/\b(?:annotation|association|config):/g, "from ")
    .replaceAll(/\bstructure:([\w-]+)/g, "built-in $1 rule")
    .replaceAll(/\bhook:[\w-]+/g, "from the order of hooks");
}
