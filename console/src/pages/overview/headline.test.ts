import type { Finding } from '@keelson/shared/model'
import { expect, it } from 'vitest'
import { calmHeadline, headlineFindings } from './headline.ts'

function warning(reason: string, more: Partial<Finding> = {}): Finding {
  const texts = { summary: '', effect: '', command: '' }
  return { ...texts, reason, urgency: 'Soon', subjects: [], count: 1, ...more }
}

it('the overview headline lists urgent problems and a cluster shutdown, and puts a cause before its consequences', () => {
  const shown = headlineFindings([
    warning('PoolFull', { urgency: 'Now' }),
    warning('BackupOld'),
    warning('HostOffline', { causedBy: 'ClusterShutDown' }),
    warning('ClusterShutDown'),
  ])

  expect(shown.map(({ reason }) => reason)).toEqual(['PoolFull', 'ClusterShutDown', 'HostOffline'])
})

it('the overview headline does not say that volumes are available while a volume is still pending', () => {
  expect(calmHeadline({ nodes: 1, volumes: 1 })).toContain('available')
  expect(calmHeadline({ nodes: 1, volumes: 1, 'volumes.pending': 1 })).not.toContain('available')
})
