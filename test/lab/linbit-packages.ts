/** Finds LINBIT's Debian packages, which the lab takes from the directory LAB_DRBD_DEBS. */
import assert from 'node:assert/strict'
import { globSync } from 'node:fs'
import { resolve } from 'node:path'

/** The absolute path of one package. */
export function linbitPackage(name: 'drbd-dkms' | 'drbd-utils'): string {
  const paths = globSync(resolve(process.env.LAB_DRBD_DEBS ?? '', `${name}_*.deb`))
  assert.equal(paths.length, 1, `LAB_DRBD_DEBS must be a directory with one ${name}_*.deb`)
  return paths[0]!
}
