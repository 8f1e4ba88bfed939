import type { Finding } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { calmHeadline, headlineFindings } from './headline.ts'

function warning(reason: string, more: Partial<Finding> = {}): Finding {
  const texts = { summary: '', effect: '', command: '' }
  return { ...texts, reason, urgency: 'Soon', subjects: [], count: 1, ...more }
}

it('names urgent findings and a shutdown, each before its consequences', () => {
  const shown = headlineFindings([
    warning('PoolFull', { urgency: 'Now' }),
    warning('BackupOld'),
    warning('HostOffline', { causedBy: 'ClusterShutDown' }),
    warning('ClusterShutDown'),
  ])

  expect(shown.map(({ reason }) => reason)).toEqual(['PoolFull', 'ClusterShutDown', 'HostOffline'])
})

it('does not call a pending volume available', () => {
  expect(calmHeadline({ nodes: 1, volumes: 1 })).toContain('available')
  expect(calmHeadline({ nodes: 1, volumes: 1, 'volumes.pending': 1 })).not.toContain('available')
})
