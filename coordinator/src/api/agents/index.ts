/** The services that agents call: enrollment and the session. */
export {
  AGENT_SERVICE,
  type AgentApiOptions,
  agentHandlers,
  enrollmentHandlers,
  forwardedHandlers,
} from './agents.ts'
