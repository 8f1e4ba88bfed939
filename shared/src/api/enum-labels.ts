/** Converts API enum values to display labels. */

/**
 * `enumLabel('VOLUME_PHASE_READY', 'VOLUME_PHASE_')` is "Ready". Empty for the unset value; a value
 * from a newer version is shown as received.
 */
export function enumLabel(value: string, prefix: string): string {
  return upperCaseEnumLabel(value, prefix)
    .split('_')
    .map((part) => part.slice(0, 1) + part.slice(1).toLowerCase())
    .join('')
}

/** The same for names that are written in capitals everywhere, such as "FILE_THIN". */
export function upperCaseEnumLabel(value: string, prefix: string): string {
  const name = value.startsWith(prefix) ? value.slice(prefix.length) : value
  return name === 'UNSPECIFIED' ? '' : name
}
