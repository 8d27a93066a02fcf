/**
 * Adds facts that the error message lacks to a connection failure, for `connectionAdvice()`: the proxy in use, and the
 * result of probing the port.
 */
import { joinHostPort } from "../../base/go/go-address.ts";
import { type ConnectionFailure, needsObservation } from "./connection-advice.ts";
import { endpointAddress } from "./endpoint-address.ts";
import { observePort } from "./port-behaviour.ts";
import { type ProxyChoice, proxyOf } from "./proxy-from-environment.ts";

export function withProxy(failure: ConnectionFailure, proxyFor: ProxyChoice | undefined): ConnectionFailure {
  const { target } = endpointAddress(failure.endpoint);
  const proxy = target && proxyOf(target, proxyFor);
  return proxy === undefined ? failure : { ...failure, proxy: joinHostPort(proxy.host, proxy.port) };
}

/** Probes the port with a second connection if the error names no cause. Never rejects. */
export async function withPortProbe(failure: ConnectionFailure): Promise<ConnectionFailure> {
  const { target } = endpointAddress(failure.endpoint);
  if (target === undefined || !needsObservation(failure)) return failure;
  return { ...failure, behaviour: await observePort(target, failure.usesTls) };
}
