// This file decides whether two API addresses belong to different machines. The Python and TypeScript clients use the
// same rules.

package peerster

import (
	"context"
	"net"
	"slices"
)

const localHost = "localhost"

// areDifferentMachines resolves two host:port addresses. It returns false if both are local, if they share an IP
// address, or if a lookup fails.
func areDifferentMachines(ctx context.Context, firstAddress, secondAddress string) bool {
	first, second := hostOf(firstAddress), hostOf(secondAddress)
	if first == "" || second == "" || first == second {
		return false
	}
	firstIPs, secondIPs := resolveHost(ctx, first), resolveHost(ctx, second)
	isShared := slices.ContainsFunc(firstIPs, func(ip string) bool { return slices.Contains(secondIPs, ip) })
	return firstIPs != nil && secondIPs != nil && !isShared
}

// hostOf returns the host of an address, localHost for any spelling of loopback, or "" for an unknown syntax.
func hostOf(address string) string {
	host, _, err := net.SplitHostPort(address)
	switch {
	case err != nil || host == "unix":
		return ""
	case isLocal(address):
		return localHost
	}
	return host
}

// resolveHost returns the IP addresses of a host, with localHost in place of each address of this machine. It returns
// nil if a lookup fails.
func resolveHost(ctx context.Context, host string) []string {
	own, err := net.InterfaceAddrs()
	if err != nil {
		return nil
	}
	ips, _ := net.DefaultResolver.LookupIP(ctx, "ip", host)
	var addresses []string
	for _, ip := range ips {
		isOwn := slices.ContainsFunc(own, func(address net.Addr) bool {
			network, ok := address.(*net.IPNet)
			return ok && network.IP.Equal(ip)
		})
		if isOwn || ip.IsLoopback() {
			addresses = append(addresses, localHost)
		} else {
			addresses = append(addresses, ip.String())
		}
	}
	return addresses
}
