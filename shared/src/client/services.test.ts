import { expect, it } from 'vitest'
import * as api from '../api/index.ts'
import { channelOver } from '../grpc/index.ts'
import { servicesOf } from './services.ts'

it('the API client exposes every method of every user-facing service', () => {
  const client = {} as Parameters<typeof channelOver>[0][number]['client']
  const channel = channelOver([{ address: 'nobody', client }])
  const services = servicesOf({ channel, timeoutMs: 1, onInterruption: () => undefined })
  const offered = Object.values(services).flatMap((service) => Object.keys(service))
  const wanted = Object.entries(api).flatMap(([name, value]) =>
    name.endsWith('ServiceService')
      ? Object.entries(value as Record<string, { path: string }>)
          .filter(([, { path }]) => path.startsWith('/keelson.v1.'))
          .map(([method]) => method)
      : [],
  )

  expect(wanted.length).toBeGreaterThan(50)
  expect(offered.sort()).toEqual(wanted.sort())
})
