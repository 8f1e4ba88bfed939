/** Converts the BIOS UUID of a VMware VM. */

/** VMware writes it in the SMBIOS byte order, which reverses three groups. Undefined if invalid. */
export function uuidSeenByGuest(biosUuid: string): string | undefined {
  const digits = biosUuid.toLowerCase().replace(/[ -]/g, '')
  if (!/^[\da-f]{32}$/.test(digits)) return undefined

  const [, ...groups] = /(.{8})(.{4})(.{4})(.{4})(.*)/.exec(digits)!
  return groups
    .map((group, index) =>
      index < 3 ? Buffer.from(group, 'hex').reverse().toString('hex') : group,
    )
    .join('-')
}
