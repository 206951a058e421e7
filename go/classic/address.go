package seafoam

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	engine "seafoam.internal/seafoam"
)

// CreateNodeByAddress returns the node with an address: "ip:port", "[ip]:port" for IPv6, or a host
// name instead of the IP address, which is resolved once. Without a port, it is the listen port of
// this node. The node is not added: see AddNode.
//
// If a node with this address is known, it is returned. A new one has StatusUnknown.
func CreateNodeByAddress(address string) (*Node, error) {
	host, port, err := split(address)
	if err != nil {
		return nil, err
	}
	ip, err := netip.ParseAddr(host)
	if err != nil {
		if ip, err = resolve(host); err != nil {
			return nil, fmt.Errorf("seafoam: the address %q has no IP address: %w", address, err)
		}
	}
	return create(ip, port)
}

// CreateNodeByIP is CreateNodeByAddress for an IP address and a port.
func CreateNodeByIP(ip net.IP, port uint16) (*Node, error) {
	address, valid := netip.AddrFromSlice(ip)
	if !valid {
		return nil, fmt.Errorf("seafoam: %v is no IP address", ip)
	}
	return create(address, port)
}

func create(ip netip.Addr, port uint16) (*Node, error) {
	if port == 0 {
		return nil, fmt.Errorf("seafoam: a node at %v needs a port", ip)
	}
	ip = ip.Unmap()
	address := netip.AddrPortFrom(ip, port).String()
	return nodes.keep(newNode(&engine.Node{
		Name: address, Address: address, IP: ip, Port: port, Datacenter: DefaultDatacenter,
		PingMillis: float64(PingNoData), TimestampMillis: engine.NowMillis(),
	})), nil
}

// split returns the host and the port of an address.
func split(address string) (host string, port uint16, err error) {
	address = strings.TrimSpace(address)
	bare := strings.TrimSuffix(strings.TrimPrefix(address, "["), "]")
	if _, err := netip.ParseAddr(bare); err == nil || !strings.Contains(address, ":") {
		return bare, usualPort(), nil
	}
	host, text, err := net.SplitHostPort(address)
	if err != nil {
		return "", 0, fmt.Errorf("seafoam: %q is no address: %w", address, err)
	}
	if text == "" {
		return host, usualPort(), nil
	}
	number, err := strconv.ParseUint(text, 10, 16)
	if err != nil {
		return "", 0, fmt.Errorf("seafoam: %q has no port from 1 to 65535", address)
	}
	return host, uint16(number), nil
}

// usualPort returns the port of an address without one.
func usualPort() uint16 { return uint16(cmp.Or(GetListenPort(), DefaultListenPort)) }

// resolve returns an address of a host in the family in which this node listens.
func resolve(host string) (netip.Addr, error) {
	family := "ip4"
	if GetListenIP().To4() == nil {
		family = "ip6"
	}
	found, err := net.DefaultResolver.LookupNetIP(context.Background(), family, host)
	if err != nil {
		return netip.Addr{}, err
	}
	return found[0], nil
}

// GetLocalIP returns an address of this machine that others can use, or nil if it has only loopback
// addresses. It prefers IPv6.
func GetLocalIP() (net.IP, error) {
	addresses, _ := net.InterfaceAddrs() // if this fails, the engine has another way
	for _, address := range addresses {
		if network, ok := address.(*net.IPNet); ok && network.IP.To4() == nil && network.IP.IsGlobalUnicast() {
			return network.IP, nil
		}
	}
	ip, err := engine.LocalIP()
	return ip.AsSlice(), err
}

// GetNowInMillis returns the low 32 bits of the milliseconds since the epoch, like Node.Timestamp. The
// difference of two such times is right for up to 49 days.
func GetNowInMillis() uint32 { return uint32(engine.NowMillis()) }
