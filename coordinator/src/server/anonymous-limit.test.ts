/** The rate limit for unauthenticated calls, on a real coordinator. */
import { json } from 'node:stream/consumers'
import {
  EnrollmentServiceService,
  HealthService,
  ServerReflectionRequest,
  ServerReflectionService,
} from '@keelson/shared/api'
import { callUnary, createChannel, openSession } from '@keelson/shared/grpc'
import { createSigningRequest } from '@keelson/shared/pki'
import { expect, it, onTestFinished } from 'vitest'
import { createCoordinatorTestbed, send } from './coordinator-fixture.ts'

const OFTEN = { interval: 0 }

it('a flood of anonymous requests is rate-limited, but users, enrolling nodes and health checks at that address are still served', async () => {
  const site = createCoordinatorTestbed()
  onTestFinished(site.remove)

  const flags = ['--anonymous-rate-limit', '1', '--cli-context', site.contextFile]
  const coordinator = await site.start('a', ...flags)
  onTestFinished(() => coordinator.stop())

  const { admin, ca } = await site.readContext()
  const server = `127.0.0.1:${coordinator.port}`
  const channel = createChannel({ servers: [server], authorityPem: ca })
  onTestFinished(() => channel.close())

  const post = (method: string, body = {}, token = '', localAddress = '127.0.0.1') => {
    const headers = token ? { authorization: `Bearer ${token}` } : {}
    return send(`https://${server}/keelson.v1.${method}`, { ca, headers, localAddress }, body)
  }

  const statusOf = async (...args: Parameters<typeof post>) =>
    (await post(...args)).resume().statusCode

  const exhaust = (...args: Parameters<typeof post>) =>
    expect.poll(() => statusOf(...args), OFTEN).toBe(429)

  const reflection = await openSession(channel, ServerReflectionService.serverReflectionInfo, {})
  const askAgain = () => reflection.send(ServerReflectionRequest.fromPartial({}))
  await askAgain()
  await expect(reflection.each(askAgain)).rejects.toMatchObject({ reason: 'rate-limited' })

  await exhaust('OidcService/GetSignInOptions')
  expect(await statusOf('OidcService/GetSignInOptions', {}, '', '127.0.0.9')).toBe(200)
  await exhaust('ClusterService/SignIn', { token: 'wrong' })
  expect(await statusOf('ClusterService/SignIn', { token: admin })).toBe(200)
  await exhaust('NodeService/WatchNodes')
  expect(await callUnary(channel, HealthService.check, { service: '' })).toEqual({ status: 1 })
  await exhaust('NodeService/ListNodes', {}, 'wrong')

  const created = await json(await post('ClusterService/CreateJoinToken', {}, admin))
  const request = {
    joinToken: (created as { token: string }).token,
    node: 'n1',
    csrPem: (await createSigningRequest('n1')).csrPem,
    labels: {},
    machineKey: 'k'.repeat(32),
  }

  await exhaust('NodeService/ListNodes')

  const { certificatePem } = await callUnary(channel, EnrollmentServiceService.enroll, request)
  expect(certificatePem).toContain('BEGIN CERTIFICATE')
})
