/** Finds the pools that a lost cluster has left on a server, by the marks on their storage. */
import { quoteShellWord, type RemoteHost } from '@keelson/shared/exec'
import type { StoragePoolKind } from '@keelson/shared/model'
import { runOn } from '../host/index.ts'

/** A pool as its storage describes it. */
export interface ExistingPool {
  readonly uid: string
  readonly name: string
  readonly kind: StoragePoolKind
  readonly path: string
}

/** A thick pool has its tags on the volume group, and a thin pool on its logical volume. */
const LVM_SCRIPT = `
  vgs --noheadings --separator ' ' -o vg_name,vg_tags
  lvs --noheadings --separator ' ' -o lv_full_name,lv_tags`

/** The LVM pools, and the file pool in `directory` if that is not empty. Needs lvm2. */
export async function findExistingPools(
  host: RemoteHost,
  directory: string,
): Promise<ExistingPool[]> {
  const pools = parseLvmPools(await runOn(host, LVM_SCRIPT))
  if (directory === '') return pools

  const path = quoteShellWord(`${directory}/keelson-pool.json`)
  const marker = await runOn(host, `[ ! -e ${path} ] || cat ${path}`)
  if (marker === '') return pools

  const { kind, name, uid } = JSON.parse(marker) as ExistingPool
  return [...pools, { uid, name, kind, path: directory }]
}

/** Parses lines of "PATH TAGS". Volumes have a pool's UID too, but no kind. */
export function parseLvmPools(text: string): ExistingPool[] {
  return text.split('\n').flatMap((line) => {
    const [path = '', tags = ''] = line.trim().split(' ')
    const [uid, name, kind] = ['pool', 'name', 'kind'].map(
      (key) => new RegExp(`(?:^|,)keelson\\.${key}=([^,]+)`).exec(tags)?.[1],
    )

    return uid && name && kind ? { uid, name, kind: kind as StoragePoolKind, path } : []
  })
}
