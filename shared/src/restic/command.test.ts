import { expect, it } from 'vitest'
import { resticCommand } from './command.ts'

const TARGET = {
  location: 'http://127.0.0.1:9000/bucket/',
  accessKeyId: 'secret-id',
  secretAccessKey: 'secret-key',
}

const REPOSITORY = { name: 'vm-1', password: 'secret-password' }

it('a restic command receives secrets only through environment variables', () => {
  const { args, env } = resticCommand(TARGET, REPOSITORY, {}, ['init'])
  expect(args.join(' ')).not.toContain('secret')
  expect(env).toMatchObject({
    RESTIC_REPOSITORY: 's3:http://127.0.0.1:9000/bucket/vm-1',
    RESTIC_PASSWORD: 'secret-password',
    AWS_ACCESS_KEY_ID: 'secret-id',
    AWS_SECRET_ACCESS_KEY: 'secret-key',
  })
})

it.each(['accessKeyId', 'secretAccessKey'])(
  'a restic command for S3 is refused if %s is missing',
  (field) => {
    for (const value of ['', undefined]) {
      expect(() => resticCommand({ ...TARGET, [field]: value }, REPOSITORY, {}, [])).toThrow(
        'needs an access key ID and a secret key',
      )
    }
  },
)

it('a small bandwidth limit is not rounded down to 0, which restic treats as unlimited', () => {
  const { args } = resticCommand({ ...TARGET, bandwidthBytesPerSecond: 100 }, REPOSITORY, {}, [])
  expect(args).toEqual(expect.arrayContaining(['--limit-upload=1', '--limit-download=1']))
})
