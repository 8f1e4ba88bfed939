import { expect, it } from 'vitest'
import { findLoginWarning } from './login-user.ts'

const warningFor = (config: string, loginUser = 'debian'): string | undefined =>
  findLoginWarning({ loginUser, userData: `#cloud-config\n${config}` })

it.each([
  'users: [{name: deploy}]',
  'users:\r\n  - name: deploy\r\n',
  'users: deploy, backup',
  'users: {deploy: true}',
  'users: []',
  'user: deploy',
  'user: {name: deploy}\nusers: [default]',
])('warns that the cloud-init config %j does not create the login user "debian"', (config) => {
  expect(warningFor(config)).toMatch(/"debian".*--login-user/)
  expect(warningFor(config, 'deploy')).toBeUndefined()
})

it.each([
  '',
  'packages: [nginx]',
  'users: [default, {name: deploy}]',
  'users: deploy, default',
  'users: [{name: debian}]',
  'user: {shell: /bin/zsh}\nusers: [deploy]',
  'users: *undefined',
  'users: &loop [*loop]',
])('gives no warning about the login user for the cloud-init config %j', (config) => {
  expect(warningFor(config)).toBeUndefined()
})
