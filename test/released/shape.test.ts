import { expect, it } from 'vitest'
import { shapeOf } from './shape.ts'

it('reduces a response to its field paths and types, regardless of list lengths', () => {
  const answer = {
    volumes: [
      { meta: { name: 'a', createdAt: '2026-12-23T20:17:04.363Z' } },
      { status: { phase: 'VOLUME_PHASE_READY', sizeBytes: '1024', ready: true } },
    ],
    left: 1,
  }

  expect([...shapeOf(answer)]).toEqual([
    '.volumes[]',
    '.volumes[].meta.name text',
    '.volumes[].meta.createdAt time',
    '.volumes[].status.phase word',
    '.volumes[].status.sizeBytes whole',
    '.volumes[].status.ready boolean',
    '.left number',
  ])
})
