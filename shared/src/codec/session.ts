/** Converts the messages of an agent session between protobuf and domain types. */
import { KeelsonError, unreachable } from '../errors/index.ts'
import {
  archiveAnswerCodec,
  archiveWriteCodec,
  consoleInputCodec,
  consoleOutputCodec,
  desiredDeltaCodec,
  desiredStateCodec,
  foreignDataAnswerCodec,
  foreignDataQuestionCodec,
  guestPasswordAnswerCodec,
  guestPasswordQuestionCodec,
  heartbeatCodec,
  helloCodec,
  holdersAnswerCodec,
  holdersQuestionCodec,
  observedStateCodec,
  poolKeyAnswerCodec,
  poolKeyQuestionCodec,
  screenPictureCodec,
  screenQuestionCodec,
  trustNoticeCodec,
  welcomeCodec,
} from '../gen/codec/agent.ts'
import type * as pb from '../gen/keelson/agent/v1/agent.ts'
import type { AgentMessage, CoordinatorMessage } from '../model/index.ts'
import { hardwareSectionsCodec } from './hardware.ts'
import { type Codec, record } from './record.ts'

const inventoryCodec = record<
  pb.InventoryReport,
  Omit<AgentMessage & { type: 'inventory' }, 'type'>
>({ sections: hardwareSectionsCodec })

/** A message from an agent; an empty one (from a newer agent) is INVALID_ARGUMENT. */
export const agentMessageCodec: Codec<pb.SessionRequest, AgentMessage> = {
  read({ message }, path) {
    switch (message?.$case) {
      case 'hello':
        return { type: 'hello', hello: helloCodec.read(message.value, `${path}.hello`) }
      case 'heartbeat':
        return { type: 'heartbeat', ...heartbeatCodec.read(message.value, `${path}.heartbeat`) }
      case 'inventory':
        return { type: 'inventory', ...inventoryCodec.read(message.value, `${path}.inventory`) }
      case 'observed':
        return {
          type: 'observed',
          observed: observedStateCodec.read(message.value, `${path}.observed`),
        }
      case 'holders':
        return { type: 'holders', ...holdersAnswerCodec.read(message.value, `${path}.holders`) }
      case 'console':
        return { type: 'console', ...consoleOutputCodec.read(message.value, `${path}.console`) }
      case 'screen':
        return { type: 'screen', ...screenPictureCodec.read(message.value, `${path}.screen`) }
      case 'archive':
        return { type: 'archive', ...archiveAnswerCodec.read(message.value, `${path}.archive`) }
      case 'foreignData':
        return {
          type: 'foreignData',
          ...foreignDataAnswerCodec.read(message.value, `${path}.foreignData`),
        }
      case 'poolKey':
        return { type: 'poolKey', ...poolKeyAnswerCodec.read(message.value, `${path}.poolKey`) }
      case 'guestPassword':
        return {
          type: 'guestPassword',
          ...guestPasswordAnswerCodec.read(message.value, `${path}.guestPassword`),
        }
      case undefined:
        throw new KeelsonError('INVALID_ARGUMENT', `${path}: unknown message from a newer agent`)
      default:
        return unreachable(message)
    }
  },
  write(message) {
    switch (message.type) {
      case 'hello':
        return { message: { $case: 'hello', value: helloCodec.write(message.hello) } }
      case 'heartbeat':
        return { message: { $case: 'heartbeat', value: heartbeatCodec.write(message) } }
      case 'inventory':
        return { message: { $case: 'inventory', value: inventoryCodec.write(message) } }
      case 'observed':
        return { message: { $case: 'observed', value: observedStateCodec.write(message.observed) } }
      case 'holders':
        return { message: { $case: 'holders', value: holdersAnswerCodec.write(message) } }
      case 'console':
        return { message: { $case: 'console', value: consoleOutputCodec.write(message) } }
      case 'screen':
        return { message: { $case: 'screen', value: screenPictureCodec.write(message) } }
      case 'archive':
        return { message: { $case: 'archive', value: archiveAnswerCodec.write(message) } }
      case 'foreignData':
        return { message: { $case: 'foreignData', value: foreignDataAnswerCodec.write(message) } }
      case 'poolKey':
        return { message: { $case: 'poolKey', value: poolKeyAnswerCodec.write(message) } }
      case 'guestPassword':
        return {
          message: { $case: 'guestPassword', value: guestPasswordAnswerCodec.write(message) },
        }
      default:
        return unreachable(message)
    }
  },
}

/** A message from the coordinator; an empty one is INVALID_ARGUMENT. */
export const coordinatorMessageCodec: Codec<pb.SessionResponse, CoordinatorMessage> = {
  read({ message }, path) {
    switch (message?.$case) {
      case 'welcome':
        return { type: 'welcome', welcome: welcomeCodec.read(message.value, `${path}.welcome`) }
      case 'desired':
        return {
          type: 'desired',
          desired: desiredStateCodec.read(message.value, `${path}.desired`),
        }
      case 'delta':
        return { type: 'delta', delta: desiredDeltaCodec.read(message.value, `${path}.delta`) }
      case 'holders':
        return { type: 'holders', ...holdersQuestionCodec.read(message.value, `${path}.holders`) }
      case 'console':
        return { type: 'console', ...consoleInputCodec.read(message.value, `${path}.console`) }
      case 'screen':
        return { type: 'screen', ...screenQuestionCodec.read(message.value, `${path}.screen`) }
      case 'archive':
        return { type: 'archive', ...archiveWriteCodec.read(message.value, `${path}.archive`) }
      case 'foreignData':
        return {
          type: 'foreignData',
          ...foreignDataQuestionCodec.read(message.value, `${path}.foreignData`),
        }
      case 'poolKey':
        return { type: 'poolKey', ...poolKeyQuestionCodec.read(message.value, `${path}.poolKey`) }
      case 'guestPassword':
        return {
          type: 'guestPassword',
          ...guestPasswordQuestionCodec.read(message.value, `${path}.guestPassword`),
        }
      case 'trust':
        return { type: 'trust', ...trustNoticeCodec.read(message.value, `${path}.trust`) }
      case 'coordinators':
        return { type: 'coordinators', addresses: message.value.addresses }
      case undefined:
        throw new KeelsonError('INVALID_ARGUMENT', `${path}: unknown message, newer coordinator`)
      default:
        return unreachable(message)
    }
  },
  write(message) {
    switch (message.type) {
      case 'welcome':
        return { message: { $case: 'welcome', value: welcomeCodec.write(message.welcome) } }
      case 'desired':
        return { message: { $case: 'desired', value: desiredStateCodec.write(message.desired) } }
      case 'delta':
        return { message: { $case: 'delta', value: desiredDeltaCodec.write(message.delta) } }
      case 'holders':
        return { message: { $case: 'holders', value: holdersQuestionCodec.write(message) } }
      case 'console':
        return { message: { $case: 'console', value: consoleInputCodec.write(message) } }
      case 'screen':
        return { message: { $case: 'screen', value: screenQuestionCodec.write(message) } }
      case 'archive':
        return { message: { $case: 'archive', value: archiveWriteCodec.write(message) } }
      case 'foreignData':
        return { message: { $case: 'foreignData', value: foreignDataQuestionCodec.write(message) } }
      case 'poolKey':
        return { message: { $case: 'poolKey', value: poolKeyQuestionCodec.write(message) } }
      case 'guestPassword':
        return {
          message: { $case: 'guestPassword', value: guestPasswordQuestionCodec.write(message) },
        }
      case 'trust':
        return { message: { $case: 'trust', value: trustNoticeCodec.write(message) } }
      case 'coordinators':
        return { message: { $case: 'coordinators', value: { addresses: [...message.addresses] } } }
      default:
        return unreachable(message)
    }
  },
}
