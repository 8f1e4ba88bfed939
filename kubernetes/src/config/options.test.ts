import { expect, it } from 'vitest'
import { parseInvocation } from './options.ts'

const parse = (line: string, env = {}) => parseInvocation(line.split(' ').filter(Boolean), env)

it('prefers flags to environment variables', () => {
  const files = '--ca /ca.pem --token-file /token'
  expect(parse(`run ${files}`, { KEELSON_SERVER: 'a:1,b:2' })).toEqual({
    command: 'run',
    options: {
      servers: ['a:1', 'b:2'],
      authorityFile: '/ca.pem',
      tokenFile: '/token',
      csiSocket: '/run/csi/csi.sock',
      logPretty: false,
    },
  })
  expect(
    parse(`run ${files} --server c:3 --csi-socket /s`, { KEELSON_SERVER: 'a:1' }),
  ).toMatchObject({ options: { servers: ['c:3'], csiSocket: '/s' } })
  expect([parse(''), parse('run --help'), parse('--version')]).toEqual([
    { command: 'help' },
    { command: 'help' },
    { command: 'version' },
  ])
})

it.each([
  ['start', 'unknown command "start"'],
  ['run twice', 'unexpected "twice"'],
  ['run --token-file t', '--ca is missing'],
  ['run --ca c', '--token-file is missing'],
  ['run --ca c --token-file t --leader-lease a/b', '--leader-lease needs --kubeconfig'],
  ['run --ca c --token-file t --in-cluster --leader-lease b', 'NAMESPACE/NAME'],
  ['run --ca c --token-file t --health-port 0', '--health-port "0" is not a port'],
  ['bootstrap --in-cluster', '--cli-context is missing'],
  ['bootstrap --cli-context c', 'bootstrap needs --kubeconfig'],
  ['run --bogus', '--bogus'],
])('refuses the invalid command line "%s"', (line, problem) => {
  expect(() => parse(line)).toThrow(problem)
})
