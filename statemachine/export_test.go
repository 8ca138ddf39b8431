package statemachine

// The rules that only the state machines call.
var (
	NeedState    = needState
	PlanReplicas = planReplicas
	LeaveISR     = leaveISR
)

func (c *Context) PlanBumps(ps []*Partition, zk States) *PartitionPlan { return c.planBumps(ps, zk) }
func (c *Context) PlanRemovals(rs []Replica, zk States) *isrPlan       { return c.planRemovals(rs, zk) }
func (c *Context) PlanOutage(rs []Replica, zk States) *isrPlan         { return c.planOutage(rs, zk) }
func (c *Context) ForgetReplica(r Replica)                             { c.forgetReplica(r) }
