/** Whether this is `npm run test:full`. */
// oxlint-disable-next-line node/no-process-env -- the npm script reaches the workers only through the environment
export const IS_SOAK = process.env["LOCKSTEP_SOAK"] === "1";

/**
 * Selects the size of a long random suite: a fixed sample, or the full count under
 * `npm run test:full`.
 */
export function suiteSize<Size>(sizes: { readonly sample: Size; readonly soak: Size }): Size {
  return IS_SOAK ? sizes.soak : sizes.sample;
}

/** Selects the rows of a slow table: the representative ones, or all under `npm run test:full`. */
export function sampleRows<Row>(
  rows: readonly Row[],
  isInSample: (row: Row) => boolean,
): readonly Row[] {
  const sample = rows.filter((row) => isInSample(row));
  if (sample.length === 0) throw new Error("no row is in the sample");
  return suiteSize({ sample, soak: rows });
}
