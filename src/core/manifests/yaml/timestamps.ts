const DATE =
  /^(\d{4})-(\d\d?)-(\d\d?)(?:([Tt]| +)(\d\d?):(\d\d?):(\d\d?)(?:[.,](\d+))?(Z|[-+]\d\d:\d\d)?)?$/;

/**
 * An unquoted date or time in the form that kustomize gives it, which is RFC 3339; `undefined` for
 * any other text. The rules were measured against kustomize.
 */
export function normalizeTimestamp(text: string): string | undefined {
  const [, year, month = "", day = "", separator = " ", ...clock] = DATE.exec(text) ?? [];
  const [hour = "", minute = "", second = "", fraction = "", zone] = clock;
  // A time after `T` needs a zone, and one after a space must have none.
  if (year === undefined || separator.startsWith(" ") === (zone !== undefined)) return undefined;
  const time = [hour, minute, second].map(twoDigits).join(":");
  const local = `${year}-${twoDigits(month)}-${twoDigits(day)}T${time}`;
  const date = new Date(`${local}Z`);
  if (Number.isNaN(date.getTime()) || !date.toISOString().startsWith(local)) return undefined;
  const nanoseconds = `.${fraction.slice(0, 9)}`.replace(/\.?0*$/, "");
  return local + nanoseconds + (zone === undefined || zone.endsWith("00:00") ? "Z" : zone);
}

function twoDigits(digits: string): string {
  return digits.padStart(2, "0");
}
