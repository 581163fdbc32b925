package network

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// delayPackets connects the host of validator i to the bridge through two TAP devices, between which this
// process forwards frames. A round trip crosses four such links, so each delays a frame by a quarter of the
// round-trip time. Frames are lost only on the way to the bridge.
//
// The devices have no offloads, so the kernel segments and checksums TCP data before it arrives here.
func (n *Network) delayPackets(i int, d Latency) {
	n.t.Helper()
	host, bridge := n.tap(n.validators[i].host, "eth0"), n.tap(n.bridge, fmt.Sprint("host", i))
	if slices.Contains(d.Only, i) {
		d.RoundTrip *= 2
	} else if len(d.Only) > 0 {
		d.RoundTrip = 0
	}
	lost := rand.New(rand.NewPCG(d.Seed, uint64(i)))
	go carry(host, bridge, d.RoundTrip/4, func() bool { return lost.Float64() < d.Loss })
	go carry(bridge, host, d.RoundTrip/4, func() bool { return false })
}

// tap creates a TAP device on a host. Reading the file returns the frames that the host sends.
func (n *Network) tap(host *thread, name string) (frames *os.File) {
	n.t.Helper()
	err := host.do(func() error {
		fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
		if err != nil {
			return err
		}
		request, err := unix.NewIfreq(name)
		if err == nil {
			request.SetUint16(unix.IFF_TAP | unix.IFF_NO_PI)
			err = unix.IoctlIfreq(fd, unix.TUNSETIFF, request)
		}
		frames = os.NewFile(uintptr(fd), name) // the device must be attached before Go polls the file
		return err
	})
	if err != nil {
		lacking(n.t, fmt.Sprintf("/dev/net/tun, to simulate latency: %v", err))
	}
	n.t.Cleanup(func() { frames.Close() })
	// The default queue of 500 frames overflows if this process is descheduled.
	n.inside(host, "", "ip", "link", "set", name, "txqueuelen", "10000")
	return frames
}

// carry forwards frames in order, after a delay, until the devices are closed. It drops a frame whenever lost
// returns true.
func carry(from, to *os.File, delay time.Duration, lost func() bool) {
	type frame struct {
		due  time.Time
		data []byte
	}
	inFlight := make(chan frame, 1<<16) // more than are ever in flight
	defer close(inFlight)
	go func() {
		for f := range inFlight {
			time.Sleep(time.Until(f.due))
			_, _ = to.Write(f.data) // dropped if the device is down
		}
	}()
	buffer := make([]byte, 1<<16)
	for {
		size, err := from.Read(buffer)
		if err != nil {
			return
		}
		if !lost() {
			inFlight <- frame{time.Now().Add(delay), bytes.Clone(buffer[:size])}
		}
	}
}
