package seafoam

import "sync"

// runningWork has the tenures whose loop bodies run. Several loops can share one tenure, whose work has ended
// when the last of them has.
type runningWork struct {
	lock    sync.Mutex
	tenures map[*Tenure]struct{}
}

func (w *runningWork) begin(tenure *Tenure) {
	w.lock.Lock()
	defer w.lock.Unlock()
	if w.tenures == nil {
		w.tenures = map[*Tenure]struct{}{}
	}
	w.tenures[tenure] = struct{}{}
}

// end notes that the application does no work in a tenure, or no longer.
func (w *runningWork) end(tenure *Tenure) {
	w.lock.Lock()
	defer w.lock.Unlock()
	delete(w.tenures, tenure)
	for other := range w.tenures {
		if other.job == tenure.job && other.Term == tenure.Term {
			return
		}
	}
	// This fails only if the cluster is closed.
	_ = tenure.cluster.callWithText(seafoamClusterLeadershipKeep, "job", tenure.job, uintptr(tenure.Term))
}
