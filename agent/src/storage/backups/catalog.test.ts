import type { BackupLayer } from '@keelson/shared/backup-format'
import type { ResticSnapshot } from '@keelson/shared/restic'
import { seededRng } from '@keelson/shared/runtime'
import { expect, it } from 'vitest'
import { layerFile, MANIFEST_FILE, planDeletion, tagsFor } from './catalog.ts'

it('deleting backups in any order, even with interruptions, keeps exactly the layers that the remaining backups need', () => {
  const rng = seededRng(1)
  const pick = <T>(items: readonly T[]): T | undefined =>
    items[Math.floor(rng.next() * items.length)]

  const chains = new Map<string, readonly BackupLayer[]>()
  let stored: ResticSnapshot[] = []
  const storedIds = (): Set<string> => new Set(stored.map(({ id }) => id))
  const neededIds = (): Set<string> =>
    new Set(
      stored.flatMap(({ id }) =>
        chains.has(id) ? [id, ...chains.get(id)!.map((layer) => layer.id)] : [],
      ),
    )

  function tryToDelete(backup: string): boolean {
    for (const stage of planDeletion(stored, [backup])) {
      const isInterrupted = rng.next() < 0.3
      stored = stored.filter(({ id }) => !stage.includes(id) || (isInterrupted && rng.next() < 0.5))
      expect([...storedIds()]).toEqual(expect.arrayContaining([...neededIds()]))
      if (isInterrupted) return false
    }

    return true
  }

  for (let step = 0; step < 500; step++) {
    if (rng.next() < chains.size / 10) {
      const backup = pick([...chains.keys()])!
      while (!tryToDelete(backup));
      chains.delete(backup)
      expect(storedIds()).toEqual(neededIds())
      continue
    }

    const backup = `backup-${step}`
    const below = pick([[], ...chains.values()])!
    const layer = { id: `layer-${step}`, lengthBytes: 1, sha256: '' }
    chains.set(backup, [...below, layer])
    stored.push({
      id: layer.id,
      file: layerFile(below.length),
      tags: tagsFor(backup, below),
      tree: '',
      createdAt: 0,
    })
    stored.push({
      id: backup,
      file: MANIFEST_FILE,
      tags: tagsFor(backup, [layer]),
      tree: '',
      createdAt: 0,
    })
  }
})

it('deleting a backup keeps its layer if an unfinished incremental upload builds on that layer', () => {
  const stored: ResticSnapshot[] = [
    { id: 'full', file: '0.qcow2', tags: ['backup=old'], tree: '', createdAt: 0 },
    {
      id: 'manifest',
      file: MANIFEST_FILE,
      tags: ['backup=old', 'needs=full'],
      tree: '',
      createdAt: 0,
    },
    { id: 'next', file: '1.qcow2', tags: ['backup=new', 'needs=full'], tree: '', createdAt: 0 },
  ]

  expect(planDeletion(stored, ['old']).flat()).toEqual(['manifest'])
})
