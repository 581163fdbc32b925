package network

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"time"

	"golang.org/x/sys/unix"
)

// delayPackets connects the host of validator i to the bridge through two TAP devices, between which this
// process forwards frames. On the way to the bridge, a frame is delayed by half of the round-trip time, or lost.
//
// The devices have no offloads, so the kernel segments and checksums TCP data before it arrives here.
func (n *Network) delayPackets(i int, d Latency) {
	n.t.Helper()
	host, bridge := n.tap(n.validators[i].host, "eth0"), n.tap(n.bridge, fmt.Sprint("host", i))
	lost, hosts := rand.New(rand.NewPCG(d.Seed, uint64(i))), len(n.validators)
	lines := delayLines{bridge, map[time.Duration]chan delayedFrame{}}
	go func() {
		defer lines.close()
		readFrames(host, func(frame []byte) {
			roundTrip := d.RoundTrip
			if to := destination(frame); d.Between != nil && to >= 0 && to < hosts {
				roundTrip = d.Between(i, to)
			}
			if lost.Float64() >= d.Loss {
				lines.send(frame, roundTrip/2)
			}
		})
	}()
	go readFrames(bridge, func(frame []byte) { _, _ = host.Write(frame) }) // dropped if the device is down
}

// destination returns the index of the host that an IPv4 frame is addressed to, or -1 for other frames.
func destination(frame []byte) int {
	const etherType, lastByteOfAddress = 12, 33
	if len(frame) <= lastByteOfAddress || binary.BigEndian.Uint16(frame[etherType:]) != unix.ETH_P_IP {
		return -1
	}
	return int(frame[lastByteOfAddress]) - 1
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

// readFrames passes each frame to `handle`, which must not keep it, until the device is closed.
func readFrames(device *os.File, handle func(frame []byte)) {
	buffer := make([]byte, 1<<16)
	for {
		size, err := device.Read(buffer)
		if err != nil {
			return
		}
		handle(buffer[:size])
	}
}

// delayLines writes frames to a device after a delay. Frames with equal delays stay in order.
type delayLines struct {
	device   *os.File
	inFlight map[time.Duration]chan delayedFrame
}

type delayedFrame struct {
	due  time.Time
	data []byte
}

func (l delayLines) send(frame []byte, delay time.Duration) {
	if l.inFlight[delay] == nil {
		line := make(chan delayedFrame, 1<<16) // more than are ever in flight
		l.inFlight[delay] = line
		go func() {
			for f := range line {
				time.Sleep(time.Until(f.due))
				_, _ = l.device.Write(f.data) // dropped if the device is down
			}
		}()
	}
	l.inFlight[delay] <- delayedFrame{time.Now().Add(delay), bytes.Clone(frame)}
}

func (l delayLines) close() {
	for _, line := range l.inFlight {
		close(line)
	}
}
